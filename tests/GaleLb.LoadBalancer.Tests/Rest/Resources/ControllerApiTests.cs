using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

/// <summary>Requests as a controller sends them: long names, large bodies, services without nodes, and repetitions.</summary>
[Trait("Category", "Extended")]
public sealed class ControllerApiTests : IAsyncLifetime
{
    private const string Node = """{"name":"w-1","address":"10.98.2.21"}""";

    private ApiHarness _api = null!;

    public async Task InitializeAsync() => _api = await ApiHarness.StartAsync();

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Fact]
    public async Task Put_LongName_IsTakenUpToItsLimit()
    {
        string name = new('x', NameRules.ServiceNameMax);

        (await AddAsync(name)).Being(200);
        (await _api.GetAsync($"services/{name}")).Being(200)["name"].Should().Be(name);
        (await AddAsync(name + "x")).Being(422)["detail"].Should().Contain("253");
        (await _api.SendAsync("PUT", $"groups/{name[..64]}", """{"services":[]}""")).Being(422)["detail"].Should().Contain("63");

        Task<ApiAnswer> AddAsync(string service) => _api.SendAsync("POST", "services", $$"""{"name":"{{service}}","port":81}""");
    }

    [Fact]
    public async Task Put_ServiceWithTheItemNone_HasNoNodeAndNoWarning()
    {
        (await PutAsync($$"""{"services":[{"name":"shop","port":81,"nodes":["(none)"]}],"nodes":[{{Node}}]}""")).Being(200);

        _api.State.ServicesOf(_api.State.Nodes["w-1"]).Should().BeEmpty();
        (await _api.GetAsync("services/shop")).Being(200)["warning"].Should().Be("null");
        (await _api.GetAsync("services/shop/nodes")).Being(200)["nodes"].Should().Be("[]");
        using HttpResponseMessage export = await _api.SendRawAsync("GET", "/api/v1/config/export?group=prod");
        using StringContent file = new(await export.Content.ReadAsStringAsync(), null, "application/toml");
        using HttpResponseMessage again = await _api.SendRawAsync("PUT", "/api/v1/groups/prod", file);
        (await again.Content.ReadAsStringAsync()).Should().Contain("unchanged");
        (await _api.SendAsync("PUT", "services/other", """{"port":82,"nodes":["(none)","w-1"]}""")).Being(422)["detail"]
            .Should().Contain("alone");
    }

    [Fact]
    public async Task Put_RejectedServiceAgain_IsReportedWithoutAnEntry()
    {
        const string body = """{"services":[{"name":"shop","port":81},{"name":"twin","port":8080},{"name":"default","port":83}]}""";
        ApiAnswer first = (await PutAsync(body)).Being(200);
        LogIndex written = _api.State.AppliedIndex;

        ApiAnswer second = (await PutAsync(body)).Being(200);

        _api.State.AppliedIndex.Should().Be(written);
        second["outcome"].Should().Be("unchanged");
        Rejected(second).Should().Be(Rejected(first)).And.Contain("services.twin.port").And.Contain("services.default.name");

        (await _api.SendAsync("DELETE", "services/default?force=true")).Being(200);
        (await PutAsync(body)).Being(200)["outcome"].Should().Be("committed");
        _api.State.Services.Keys.Should().Contain("twin");
    }

    private static string Rejected(ApiAnswer answer) => answer.Json.GetProperty("report").GetProperty("rejected").ToString();

    private Task<ApiAnswer> PutAsync(string body)
    {
        if (_api.State.StateVersion < ClusterState.StateVersionMax)
            _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        return _api.SendAsync("PUT", "groups/prod?force=true", body);
    }
}
