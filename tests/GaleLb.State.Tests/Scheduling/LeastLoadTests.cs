using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Scheduling;

public sealed class LeastLoadTests
{
    private static readonly ServiceDefinition Balanced = Cluster.Service("balanced", 81) with { Scheduler = Scheduler.LeastLoad };

    [Fact]
    public void SetLoadShare_TwoSchedulers_ChangesTheRingOfOne()
    {
        Cluster cluster = WithBalanced();
        ServiceRecord web = cluster.State.FindService("web")!;
        cluster.State.FindService("balanced")!.Ring.Should().NotBe(web.Ring, "the scheduler is part of what identifies a ring");
        cluster.Shares("balanced").Should().Equal(cluster.Shares("web"));

        cluster.Apply(new SetLoadShare("node-1", 50)).IsOk.Should().BeTrue();

        cluster.State.FindService("web")!.Ring.Should().Be(web.Ring);
        cluster.Shares("balanced")["node-1"].Should().BeCloseTo(ForwardingTable.RingSlots / 5, 10);
    }

    /// <summary>A changed load must not invalidate requests and decisions about a node that were made at the same time.</summary>
    [Fact]
    public void SetLoadShare_Node_KeepsItsIndexAndReportsNoEvent()
    {
        Cluster cluster = WithBalanced();
        LogIndex seen = cluster.Seen("node-1");
        int events = cluster.State.Events.Count;

        cluster.Apply(new SetLoadShare("node-1", 50));

        cluster.Seen("node-1").Should().Be(seen);
        cluster.State.Events.Should().HaveCount(events);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(101)]
    public void SetLoadShare_OutOfRange_IsInvalid(byte percent)
    {
        Cluster cluster = WithBalanced();

        cluster.Apply(new SetLoadShare("node-1", percent)).Outcome.Should().Be(CommandOutcome.Invalid);
        cluster.Apply(new SetLoadShare("node-9", 50)).Outcome.Should().Be(CommandOutcome.NotFound);

        cluster.Node("node-1").LoadShare.Should().Be(100);
    }

    [Fact]
    public void ReplaceService_OtherScheduler_GetsTheRingOfItsNodes()
    {
        Cluster cluster = WithBalanced();
        cluster.Apply(new SetLoadShare("node-1", 50));

        cluster.Apply(new ReplaceService(Balanced with { Scheduler = Scheduler.Maglev })).IsOk.Should().BeTrue();

        cluster.State.FindService("balanced")!.Ring.Should().Be(cluster.State.FindService("web")!.Ring);
    }

    [Fact]
    public void Decode_SnapshotWithShares_IsTheSameState()
    {
        Cluster cluster = WithBalanced();
        cluster.Apply(new SetLoadShare("node-1", 50));

        ClusterState decoded = StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(cluster.State));

        decoded.FindNode("node-1")!.LoadShare.Should().Be(50);
        ForwardingTableBuilder.Derive(decoded).Digest.Should().Be(cluster.Table().Digest);
    }

    /// <summary>Replicas of earlier releases respond in the same way, because they know neither the scheduler nor the command.</summary>
    [Fact]
    public void Apply_EarlierStateVersion_CannotReadTheScheduler()
    {
        Cluster cluster = Cluster.BootstrappedAt(StateVersions.LeastLoad - 1).WithRoutable(2);

        cluster.Apply(new AddService(Balanced)).Message.Should().Contain("a scheduler from 0 to 0 expected, 1 found");
        cluster.Apply(new SetLoadShare("node-1", 50)).Message.Should().Contain("no command is of kind 22");

        cluster.State.FindService("balanced").Should().BeNull();
        Balanced.For(StateVersions.LeastLoad - 1).Should().BeNull();
        cluster.Node("node-1").LoadShare.Should().Be(100);
    }

    private static Cluster WithBalanced()
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(3);
        cluster.Apply(new AddService(Balanced with { Nodes = Cluster.AllNodes })).IsOk.Should().BeTrue();
        cluster.Pass(Balanced.Name);
        return cluster;
    }
}
