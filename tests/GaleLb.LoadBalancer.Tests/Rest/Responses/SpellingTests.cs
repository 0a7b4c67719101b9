using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Rest.Responses;

public sealed class SpellingTests
{
    [Theory]
    [InlineData("node-1", "is not blacklisted")]
    [InlineData("Node-1", "and \"node-1\" exists")]
    public async Task Unban_NodeIsNotBanned_SuggestsOnlyAnotherSpelling(string name, string end)
    {
        await using ApiHarness api = (await ApiHarness.StartAsync()).WithRoutable(1);

        (await api.SendAsync("DELETE", $"blacklist/{name}")).Being(404)["detail"].Should().EndWith(end);
    }
}
