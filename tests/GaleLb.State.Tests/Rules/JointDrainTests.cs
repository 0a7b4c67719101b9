using GaleLb.State.Commands;
using GaleLb.State.Events;

namespace GaleLb.State.Tests.Rules;

public sealed class JointDrainTests
{
    private readonly Cluster _cluster = Cluster.BootstrappedAt(StateVersions.JointDrains).WithRoutable(3);

    private IEnumerable<string> Drained => _cluster.State.Nodes.Values.Where(node => node.Draining).Select(node => node.Name);

    [Fact]
    public void Apply_SeveralNodes_ChangesThemWithOneEntry()
    {
        CommandAnswer answer = _cluster.Apply(new SetNodeDrains(["node-3", "node-1"], IsDrained: true, Force: false));

        _cluster.Shares("web").Keys.Should().Equal("node-2");
        _cluster.State.Events.Where(one => one.Index == answer.Index && one.Kind == EventKind.NodeDrained).Select(one => one.Subject)
            .Should().Equal("node-3", "node-1");
        _cluster.Apply(new SetNodeDrains(["node-1", "node-3"], IsDrained: true, Force: false)).Message.Should().Be("nothing to change");
        _cluster.Apply(new SetNodeDrains(["node-1", "node-2"], IsDrained: false, Force: false)).Message.Should().BeEmpty();
        Drained.Should().Equal("node-3");
    }

    [Theory]
    [InlineData("node-9", CommandOutcome.NotFound, "no node is named 'node-9'")]
    [InlineData("node-3", CommandOutcome.Conflict, "without the other named nodes, node 'node-3' is the last one of service 'web'; *")]
    public void Apply_OneNodeIsRefused_ChangesNothing(string last, CommandOutcome outcome, string message)
    {
        int events = _cluster.State.Events.Count;

        CommandAnswer answer = _cluster.Apply(new SetNodeDrains(["node-1", "node-2", last], IsDrained: true, Force: false));

        answer.Outcome.Should().Be(outcome);
        answer.Message.Should().Match(message);
        Drained.Should().BeEmpty();
        _cluster.Shares("web").Should().HaveCount(3);
        _cluster.State.Events.Count.Should().Be(events);
    }

    [Fact]
    public void Apply_AllNodesWithForce_DrainsThem()
    {
        _cluster.Apply(new SetNodeDrains(["node-1", "node-2", "node-3"], IsDrained: true, Force: true)).IsOk.Should().BeTrue();

        Drained.Should().HaveCount(3);
    }
}
