using System.Text.Json;
using GaleLb.Api;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

public sealed class GroupBindingApiTests : IAsyncLifetime
{
    private const string ToSecond = """{"controller":"second"}""";

    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = await ApiHarness.StartAsync();
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        (await SendAsync("first", "PUT", "/binding", """{"controller":"first"}""")).Being(200);
    }

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Theory]
    [InlineData("PUT", "?force=true", """{"services":[{"name":"web","port":81}]}""")]
    [InlineData("PUT", "?dry_run=true", """{"services":[]}""")]
    [InlineData("PUT", "/addresses", """{"claims":[]}""")]
    [InlineData("DELETE", "?dry_run=true", "{}")]
    public async Task Write_BoundGroup_RefusesOnlyAnotherIdentity(string method, string path, string body)
    {
        LogIndex before = _api.State.AppliedIndex;

        (await SendAsync("second", method, path, body)).Being(409)["detail"].Should().EndWith("`galectl groups bind shop second`");
        (await SendAsync("a b", method, path, body)).Being(422);

        _api.State.AppliedIndex.Should().Be(before);
        (await SendAsync("first", method, path, body)).Being(200);
        (await _api.SendAsync(method, "groups/shop" + path, body)).Being(200);
        (await _api.GetAsync("groups/shop")).Being(200)["controller"].Should().Be("first");
    }

    [Fact]
    public async Task Bind_ByAnotherController_NeedsSilenceOfTheBoundOne()
    {
        (await SendAsync("first", "PUT", "/controller", "{}"))["state"].Should().Be("following");
        (await SendAsync("second", "PUT", "/binding?force=true", ToSecond)).Being(409);

        _api.Time.Advance(ControllerReports.Lifetime);

        (await SendAsync("second", "PUT", "/controller", "{}"))["state"].Should().Be("silent");
        (await SendAsync("second", "PUT", "/controller", """{"problem":"refused"}"""))["problem"].Should().Be("refused");
        (await SendAsync("second", "PUT", "/binding?dry_run=true", ToSecond)).Being(200);
        _api.State.ControllerOf("shop").Should().Be("first");
        (await SendAsync("second", "PUT", "/binding", ToSecond)).Being(200);
        (await _api.GetAsync("groups/shop/binding")).Being(200)["controller"].Should().Be("second");
    }

    [Fact]
    public async Task Bind_ByAnOperator_NeedsOnlyTheGroup()
    {
        await SendAsync("first", "PUT", "/controller", "{}");

        (await _api.SendAsync("PUT", "groups/shpo/binding", ToSecond)).Being(404);
        (await _api.SendAsync("PUT", "groups/shop/binding", "{}")).Being(422);
        (await _api.SendAsync("PUT", "groups/shop/binding", ToSecond)).Being(200);
    }

    [Theory]
    [InlineData("plain", 200, 200)]
    [InlineData("blog", 200, 403)]
    public async Task Bind_WithAToken_NeedsItsOwnGroup(string token, int read, int written)
    {
        await using TenantCluster cluster = await TenantCluster.StartAsync();
        (await cluster.SendAsync(token, "GET", "groups/shop/binding")).Being(read);
        await cluster.PutAsync("operator", TenantCluster.Service("web", 80));

        (await cluster.SendAsync(token, "PUT", "groups/shop/binding", ToSecond)).Being(written);
    }

    private async Task<ApiAnswer> SendAsync(string caller, string method, string path, string body)
    {
        using HttpResponseMessage response = await _api.SendRawAsync(
            method, $"/api/v1/groups/shop{path}", new StringContent(body, null, "application/json"), (BindingRequest.Header, caller));
        return new((int)response.StatusCode, null, null, JsonDocument.Parse(await response.Content.ReadAsStringAsync()).RootElement);
    }
}
