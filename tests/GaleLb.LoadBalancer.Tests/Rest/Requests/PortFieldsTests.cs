using System.Text.Json.Nodes;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;

namespace GaleLb.LoadBalancer.Tests.Rest.Requests;

public sealed class PortFieldsTests : IAsyncLifetime
{
    private ApiHarness _api = null!;

    private string Ports => _api.State.Services["site"].Definition.Ports.ToString();

    public async Task InitializeAsync() => _api = await ApiHarness.StartAsync();

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Theory]
    [InlineData("\"port\":[443,80]")]
    [InlineData("\"port\":[\"443\",80.0]")]
    [InlineData("\"port\":\"443,80\"")]
    [InlineData("\"ports\":[443,80]")]
    public async Task Post_AList_IsShownWithItsFirstPort(string field)
    {
        (await AddAsync(field)).Being(200);

        ApiAnswer shown = (await _api.GetAsync("services/site")).Being(200);
        (shown["port"], shown["last_port"], shown.Json.GetProperty("ports").GetRawText()).Should().Be(("443", "443", "[443,80]"));
        (await _api.GetAsync("services/default")).Json.TryGetProperty("ports", out _).Should().BeFalse();
    }

    [Theory]
    [InlineData("\"port\":[]", 422, "port")]
    [InlineData("\"port\":[80,0]", 422, "port")]
    [InlineData("\"port\":[80,65536]", 422, "port")]
    [InlineData("\"port\":[80,\"81-90\"]", 422, "port")]
    [InlineData("\"port\":[80,80]", 422, "port")]
    [InlineData("\"port\":[80,443],\"last_port\":443", 422, "last_port")]
    [InlineData("\"port\":81,\"ports\":[80,443]", 422, "ports")]
    [InlineData("\"port\":[80,444],\"ports\":[80,443]", 422, "ports")]
    [InlineData("\"port\":[80,5555]", 409, "port")]
    public async Task Post_ABadList_IsRefused(string fields, int status, string field)
    {
        (await AddAsync(fields)).Being(status)["field"].Should().Be(field);

        _api.State.Services.Keys.Should().NotContain("site");
    }

    [Fact]
    public async Task Post_BeforeItsStateVersion_IsRefused() =>
        (await AddAsync("\"port\":[80,443]", StateVersions.PortLists - 1)).Being(409)["field"].Should().Be("port");

    [Theory]
    [InlineData("""{"port":80,"last_port":80,"target_port":80,"target_port_set":false}""", "80,443")]
    [InlineData("""{"port":[80]}""", "80")]
    [InlineData("""{"port":"80-80","last_port":80}""", "80")]
    [InlineData("""{"port":81}""", "81")]
    [InlineData("""{"port":80,"last_port":90}""", "80-90")]
    public async Task Put_WithIfMatch_KeepsTheListOnlyForItsFirstPortAsANumber(string body, string ports)
    {
        string index = (await AddAsync("\"port\":[80,443]")).Being(200)["index"]!;

        (await _api.SendAsync("PUT", "services/site", body, ifMatch: $"\"{index}\"")).Being(200);

        Ports.Should().Be(ports);
    }

    [Fact]
    public async Task Put_AnAnswerWithAFurtherPort_ChangesOnlyTheList()
    {
        (await AddAsync("\"port\":[80,443]")).Being(200);
        JsonNode service = JsonNode.Parse((await _api.GetAsync("services/site")).Json.GetRawText())!;
        service["ports"] = new JsonArray(80, 443, 8443);

        (await _api.SendAsync("PUT", "services/site", service.ToJsonString())).Being(200);

        (Ports, _api.State.Services["site"].Definition.MapsEachPort).Should().Be(("80,443,8443", true));
    }

    private Task<ApiAnswer> AddAsync(string fields, uint version = ClusterState.StateVersionMax)
    {
        _api.Replica.Apply(new RaiseStateVersion(version));
        return _api.SendAsync("POST", "services", $$"""{"name":"site",{{fields}}}""");
    }
}
