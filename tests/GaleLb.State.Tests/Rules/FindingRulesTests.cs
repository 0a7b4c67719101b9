using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Rules;

public sealed class FindingRulesTests
{
    private static readonly FindingKey Key = new("node_silent", "web", "node-1", "", "10.0.0.1:9090");
    private static readonly SetBypass Bypass = new("node-1", "web", IsBypassed: true);

    [Fact]
    public void SetBypass_OneOfTwoServices_ChangesOnlyItsRing()
    {
        Cluster cluster = Cluster.Bootstrapped(null, Cluster.Web, Cluster.Service("db", 5432)).WithRoutable(2);
        cluster.Apply(new ReplaceService(Cluster.Web with { FlowGraceMs = 0 })).IsOk.Should().BeTrue();
        ForwardingTable before = cluster.Table();

        cluster.Apply(Bypass);
        cluster.Apply(Bypass).IsOk.Should().BeTrue();
        cluster.Machine.Restore(cluster.State.AppliedIndex, StateSnapshotCodec.Encode(cluster.State));

        cluster.Shares("web").Keys.Should().Equal("node-2");
        cluster.Shares("db").Should().HaveCount(2);
        cluster.Table().Nodes.Should().Equal(before.Nodes);
        cluster.Node("node-1").Fails.Should().Be(0);
        cluster.Apply(Bypass with { IsBypassed = false });
        cluster.Shares("web").Should().HaveCount(2);
        cluster.State.EventsAfter(before.Index).Select(e => e.Kind).Should().Equal(EventKind.NodeBypassed, EventKind.NodeBypassEnded);
    }

    [Fact]
    public void SetBypass_OtherNodeLeaves_UsesTheNodeAgain()
    {
        Cluster cluster = Bypassing();

        cluster.Down("node-2", DownReason.Leaving);

        cluster.Shares("web").Keys.Should().Equal("node-1");
    }

    [Fact]
    public void SetBypass_OtherNodeFailsItsCheck_IsNoReplacementForIt()
    {
        Cluster cluster = Cluster.Bootstrapped(new NodeHealthSettings { MinRoutable = 1 }).WithRoutable(2);
        cluster.Apply(Bypass).IsOk.Should().BeTrue();

        for (int attempt = 0; attempt < 2; attempt++)
            cluster.Wait(6000).Apply(new NodeFailureConfirmed("node-2", cluster.Node("node-2").LastChange));

        cluster.Node("node-2").IsSuspect.Should().BeTrue();
        cluster.Shares("web").Keys.Should().Equal("node-2");
    }

    [Fact]
    public void SetBypass_OtherNodeIsSuspect_IsRefused()
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(3);
        cluster.Down("node-3");
        cluster.Down("node-2");
        cluster.Node("node-2").IsSuspect.Should().BeTrue();

        cluster.Wait(6000).Apply(Bypass).Outcome.Should().Be(CommandOutcome.Conflict);
    }

    [Theory]
    [InlineData(1000, 0, 3)]
    [InlineData(500, 0, 2)]
    [InlineData(1000, 3, 1)]
    public void SetBypass_AllOfFourNodes_ObeysTheGuards(int permille, int minRoutable, int bypassed)
    {
        NodeHealthSettings health = new() { MaxEjectSharePermille = permille, MinRoutable = minRoutable };
        Cluster cluster = Cluster.Bootstrapped(health).WithRoutable(4);

        cluster.State.Nodes.Keys.Count(node => cluster.Apply(Bypass with { Node = node }).IsOk).Should().Be(bypassed);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void ReplaceService_ToOneThatChoosesANode_EndsAndRefusesTheBypass(bool isFirst)
    {
        Cluster cluster = Bypassing();

        cluster.Apply(new ReplaceService(isFirst
            ? Cluster.Web with { Scheduler = Scheduler.First }
            : Cluster.Web with { BackupNodes = ["node-1", "node-2"], BackupUse = BackupUse.First })).IsOk.Should().BeTrue();

        cluster.Wait(6000).Apply(Bypass).Outcome.Should().Be(CommandOutcome.Conflict);
        cluster.Shares("web").Keys.Should().Equal("node-1");
    }

    [Theory]
    [InlineData("removed")]
    [InlineData("unlisted")]
    [InlineData("address")]
    [InlineData("port")]
    [InlineData("lost")]
    public void Bypassed_PathGoesAway_Ends(string change)
    {
        Cluster cluster = Bypassing();
        Command command = change switch
        {
            "removed" => new RemoveService("web"),
            "unlisted" => new ReplaceService(Cluster.Web with { Nodes = new([new ListedNode("node-2", null)]) }),
            "address" => new NodeRegister("node-1", cluster.Seen("node-1"), Cluster.At("10.0.9.9"), Serving: true),
            "port" => new NodeRegister("node-1", cluster.Seen("node-1"), Cluster.At("10.0.0.2", port: 81), Serving: true),
            _ => new NodeDown("node-1", cluster.Seen("node-1"), DownReason.AddressLost),
        };

        cluster.Apply(command).IsOk.Should().BeTrue();

        cluster.Node("node-1").Bypassed.Should().BeEmpty();
        cluster.State.Events.Should().ContainSingle(e => e.Kind == EventKind.NodeBypassEnded);
    }

    [Fact]
    public void Restore_BackupWithABypass_KeepsIt()
    {
        Cluster cluster = Cluster.Bootstrapped();

        cluster.Apply(RestoreState.Of(Bypassing().State, force: true)).IsOk.Should().BeTrue();

        cluster.Shares("web").Keys.Should().Equal("node-2");
    }

    [Fact]
    public void RecordFinding_Repeated_RecordsEachChangeOnce()
    {
        Cluster cluster = Cluster.Bootstrapped();

        for (int i = 0; i < 4; i++)
            cluster.Apply(new RecordFinding(Key, IsRaised: i < 2, "why")).IsOk.Should().BeTrue();

        cluster.State.Events.Where(e => FindingKey.Of(e) == Key).Select(e => e.Cause).Should().Equal(
            "node_silent, service web, node node-1, replica 10.0.0.1:9090: why",
            "node_silent, service web, node node-1, replica 10.0.0.1:9090: no longer reported");
    }

    [Fact]
    public void Apply_AtVersion7_KnowsNeitherCommand()
    {
        Cluster cluster = Cluster.BootstrappedAt(7).WithRoutable(2);

        cluster.Apply(Bypass).Message.Should().Contain("no command is of kind 28");
        cluster.Apply(new RecordFinding(Key, IsRaised: true, "")).Message.Should().Contain("no command is of kind 29");
    }

    [Fact]
    public void Bypass_ByASecondService_CountsTheNodeOnceForTheGuards()
    {
        Cluster cluster = Cluster.Bootstrapped(null, Cluster.Web, Cluster.Service("db", 5432)).WithRoutable(4);
        cluster.Apply(Bypass).IsOk.Should().BeTrue();

        cluster.Wait(1).Apply(Bypass with { Service = "db" }).IsOk.Should().BeTrue();

        cluster.Apply(Bypass with { Node = "node-2" }).IsOk.Should().BeTrue("half of the nodes may leave");
    }

    private static Cluster Bypassing()
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(2);
        cluster.Apply(Bypass).IsOk.Should().BeTrue();
        return cluster;
    }
}
