using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

public sealed class JointDrainApiTests : IAsyncLifetime
{
    private const string Two = """{"nodes":["node-1","node-2"]}""";

    private ApiHarness _api = null!;

    private IEnumerable<string> Drained => _api.State.Nodes.Values.Where(node => node.Draining).Select(node => node.Name);

    public async Task InitializeAsync() => _api = (await ApiHarness.StartAsync()).WithRoutable(3);

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Fact]
    public async Task Post_SeveralNodes_DrainsThem()
    {
        (await _api.SendAsync("POST", "drain?dry_run=true", Two)).Being(200)["services"].Should().Contain("node-3");
        Drained.Should().BeEmpty();
        (await _api.SendAsync("POST", "drain", Two)).Being(200);
        Drained.Should().Equal("node-1", "node-2");
        (await _api.SendAsync("POST", "undrain", Two)).Being(200);
        Drained.Should().BeEmpty();
    }

    [Theory]
    [InlineData("{}", null, 422, "1 to 1000 nodes")]
    [InlineData("""{"nodes":[]}""", null, 422, "1 to 1000 nodes")]
    [InlineData("""{"nodes":["node-1","NODE-2"]}""", null, 404, "\"node-2\" exists")]
    [InlineData("""{"nodes":["node-1","node-2","node-3"]}""", null, 409, "is the last one")]
    [InlineData(Two, "\"1\"", 400, "apply to one node")]
    public async Task Post_WrongRequest_ChangesNothing(string body, string? ifMatch, int status, string detail)
    {
        (await _api.SendAsync("POST", "drain", body, ifMatch)).Being(status)["detail"].Should().Contain(detail);

        Drained.Should().BeEmpty();
    }
}
