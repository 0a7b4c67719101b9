using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

public sealed class ForgottenNodeTests
{
    [Theory]
    [InlineData("POST", "nodes/node-1/undrain")]
    [InlineData("DELETE", "nodes/node-1")]
    public async Task Nodes_DrainedNodeIsForgotten_ListsItUntilARequestEndsTheDrain(string method, string path)
    {
        await using ApiHarness api = (await ApiHarness.StartAsync()).WithRoutable(2);
        api.Replica.Apply(new RaiseStateVersion(StateVersions.SafeDefaults)).IsOk.Should().BeTrue();
        api.Replica.Apply(new DrainNode("node-1", Force: false)).IsOk.Should().BeTrue();
        api.Replica.Apply(new NodeDown("node-1", api.State.Nodes["node-1"].LastChange, DownReason.Leaving)).IsOk.Should().BeTrue();
        api.Time.Advance(TimeSpan.FromDays(1));
        api.Replica.Apply(new NodeForget("node-1", api.State.Nodes["node-1"].LastChange)).IsOk.Should().BeTrue();

        (await api.GetAsync("nodes")).Column("forgotten", "id").Should().Equal("node-1");
        (await api.GetAsync("nodes?state=down")).Json.TryGetProperty("forgotten", out _).Should().BeFalse();
        (await api.SendAsync(method, path)).Being(200);

        (await api.GetAsync("nodes")).Json.TryGetProperty("forgotten", out _).Should().BeFalse();
    }
}
