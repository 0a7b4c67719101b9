using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;
using GaleLb.State.Tests.Services;

namespace GaleLb.State.Tests.Scheduling;

/// <summary>The scheduler "first", and backup nodes in order.</summary>
public sealed class NodeChoiceTests
{
    private static readonly ServiceDefinition First =
        Cluster.Web with { Scheduler = Scheduler.First, Nodes = NodeListTests.List("node-3", "node-1", "node-2") };

    [Theory]
    [InlineData(12, true, "node-3")]
    [InlineData(12, false, "node-1")]
    [InlineData(12, null, "node-1")]
    [InlineData(11, false, "node-1")]
    [InlineData(11, null, "node-3")]
    public void Ring_FirstNodeFailsAndReturns_TakesOverOnlyWithFailback(uint version, bool? failback, string expected)
    {
        Cluster cluster = Cluster.BootstrappedAt(version).WithRoutable(4);
        cluster.Apply(new ReplaceService(First with { Failback = failback })).IsOk.Should().BeTrue();
        Used(cluster).Should().Equal("node-3");

        cluster.Down("node-3");
        Used(cluster).Should().Equal("node-1");

        Return(cluster, "node-3");
        Used(cluster).Should().Equal(expected);
    }

    [Fact]
    public void Table_ChoiceChanges_EndsTheFlowsOfTheFormerNodeWithTheSameEntry()
    {
        Cluster cluster = Started(First);
        Ended(cluster).Should().Equal("node-1", "node-2");

        cluster.Apply(new DrainNode("node-3", Force: false)).IsOk.Should().BeTrue();

        Ended(cluster).Should().Equal("node-2", "node-3");
        cluster.State.Events[^1].Cause.Should().Be("node-1 gets the connections");
    }

    [Fact]
    public void Table_ChosenNodeLeavesTheList_EndsItsFlowsAtOnce()
    {
        Cluster cluster = Started(First);

        cluster.Apply(new ReplaceService(First with { Nodes = NodeListTests.List("node-1") }));

        Ended(cluster).Should().Equal("node-2", "node-3");
    }

    [Fact]
    public void Snapshot_WithoutFailback_KeepsTheChoice()
    {
        Cluster cluster = Started(First with { Failback = false });
        cluster.Flap("node-3");
        string digest = cluster.Table().Digest;

        cluster.Machine.Restore(cluster.State.AppliedIndex, StateSnapshotCodec.Encode(cluster.State));

        cluster.Table().Digest.Should().Be(digest);
        cluster.Flap("node-2");
        Used(cluster).Should().Equal("node-1");
    }

    [Theory]
    [InlineData(true, "node-3")]
    [InlineData(false, "node-1")]
    public void Ring_LaterNodePassesItsChecksFirst_WaitsForTheEarlierOne(bool passes, string expected)
    {
        Cluster cluster = Cluster.Bootstrapped();
        cluster.Apply(new ReplaceService(First with { Failback = false }));
        cluster.Register("node-3", "10.0.0.3");
        cluster.Route("node-1", "10.0.0.1");
        Used(cluster).Should().BeEmpty();

        _ = passes ? cluster.Apply(new NodeRoutable("node-3", cluster.Seen("node-3"))) : cluster.Down("node-3", DownReason.NotServing);

        Used(cluster).Should().Equal(expected);
    }

    [Fact]
    public void Ring_GuardKeepsTheChosenNode_AHealthyOneTakesOverButNoOtherSuspect()
    {
        Cluster cluster = Started(First, new NodeHealthSettings { MinRoutable = 4 });

        cluster.Down("node-3");
        Used(cluster).Should().Equal("node-1");

        cluster.Apply(new Batch([.. ((string[])["node-1", "node-2"]).Select(n => new NodeDown(n, cluster.Seen(n), DownReason.Timeout))]));
        Used(cluster).Should().Equal("node-1");
    }

    [Fact]
    public void Ring_BackupNodeWithoutFailback_StillYieldsToARegularOne()
    {
        Cluster cluster = Started(
            First with { Failback = false, Nodes = NodeListTests.List("node-1"), BackupNodes = ["node-4", "node-2"] });
        cluster.Down("node-1");
        Used(cluster).Should().Equal("node-4");

        Return(cluster, "node-1");

        Used(cluster).Should().Equal("node-1");
    }

    [Fact]
    public void Ring_BackupUseFirst_HasOneBackupNodeAfterTheOtherAndEndsNoFlows()
    {
        Cluster cluster = Started(
            Cluster.Web with { BackupNodes = ["node-4", "node-2", "node-3"], BackupUse = BackupUse.First },
            new NodeHealthSettings { MaxEjectSharePermille = 1000 });
        Used(cluster).Should().Equal("node-1");

        cluster.Down("node-1");
        Used(cluster).Should().Equal("node-4");
        cluster.Down("node-4");
        Used(cluster).Should().Equal("node-2");
        Return(cluster, "node-4");
        Used(cluster).Should().Equal("node-4");
        Ended(cluster).Should().BeEmpty();
    }

    [Fact]
    public void Check_KeysThatCannotApply_AreRefused()
    {
        (First with { SlowStartMs = 1_000 }).Check()!.Value.Field.Should().Be("slow_start");
        (First with { Nodes = NodeListTests.List("a=5") }).Check()!.Value.Field.Should().Be("nodes");
        (Cluster.Web with { Failback = false }).Check()!.Value.Field.Should().Be("failback");
        (Cluster.Web with { BackupUse = BackupUse.First }).Check()!.Value.Field.Should().Be("backup_use");
    }

    private static Cluster Started(ServiceDefinition service, NodeHealthSettings? health = null)
    {
        Cluster cluster = Cluster.Bootstrapped(health).WithRoutable(4);
        cluster.Apply(new ReplaceService(service)).IsOk.Should().BeTrue();
        return cluster;
    }

    private static void Return(Cluster cluster, string node)
    {
        cluster.Apply(new NodeReturned(node, cluster.Seen(node))).IsOk.Should().BeTrue();
        cluster.Apply(new NodeRoutable(node, cluster.Seen(node))).IsOk.Should().BeTrue();
    }

    private static IEnumerable<string> Used(Cluster cluster) => cluster.Shares("web").Keys;

    /// <summary>The first three nodes, as far as their flows of the service end.</summary>
    private static IEnumerable<string> Ended(Cluster cluster) =>
        cluster.Table().Nodes.Where(node => !node.DepartedServices.IsEmpty && node.Name != "node-4").Select(node => node.Name);
}
