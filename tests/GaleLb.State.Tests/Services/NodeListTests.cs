using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Tests.Health;

namespace GaleLb.State.Tests.Services;

/// <summary>A service lists its nodes, with weights of its own.</summary>
public sealed class NodeListTests
{
    private readonly Cluster _cluster = Cluster.Bootstrapped(null, Cluster.Web, Cluster.Service("other", 81)).WithRoutable(4);

    internal static NodeList List(params string[] items) =>
        new([.. items.Select(item => item.Split('=')).Select(p => new ListedNode(p[0], p.Length > 1 ? ushort.Parse(p[1], null) : null))]);

    [Fact]
    public void Ring_WithAList_HasOnlyThoseNodesAndLeavesOtherServicesAlone()
    {
        Set(List("node-1=300", "node-3", "absent"));

        Percents("web").Should().Equal("node-1 75", "node-3 25");
        Percents("other").Should().Equal("node-1 25", "node-2 25", "node-3 25", "node-4 25");
    }

    [Fact]
    public void Ring_PatternAndWholeName_TheNameTakesPrecedence()
    {
        Set(List("node-*=10", "node-2=0", "node-4=20"));

        Percents("web").Should().Equal("node-1 25", "node-3 25", "node-4 50");
    }

    [Fact]
    public void Ring_OperatorSetsAWeight_ItReplacesTheListedOneUnlessThatIsZero()
    {
        Set(List("node-1=1", "node-2=1", "node-3=0"));

        _cluster.Apply(new SetNodeWeight("node-1", 3, Force: false));
        _cluster.Apply(new SetNodeWeight("node-3", 3, Force: false));

        Percents("web").Should().Equal("node-1 75", "node-2 25");
    }

    [Fact]
    public void Ring_ListedNodeIsForOtherServices_DoesNotHaveIt()
    {
        _cluster.Route("node-5", "10.0.9.5", services: "other");

        Set(List("node-1", "node-5"));

        Percents("web").Should().Equal("node-1 100");
    }

    [Fact]
    public void Ring_BackupNodeIsNotListed_StillStandsIn()
    {
        _cluster.Apply(new ReplaceService(Cluster.Web with { Nodes = List("node-1"), BackupNodes = ["node-4"] }));

        _cluster.Down("node-1");

        Percents("web").Should().Equal("node-4 100");
    }

    [Fact]
    public void Drain_LastListedNode_NeedsForce()
    {
        Set(List("node-1"));

        _cluster.Apply(new DrainNode("node-1", Force: false)).Message.Should().Contain("the last one of service 'web'");
    }

    [Fact]
    public void Replace_NodeJoinsTheList_StartsSlowly()
    {
        _cluster.Apply(new ReplaceService(Cluster.Web with { Nodes = List("node-1"), SlowStartMs = 1_000 }));

        _cluster.Wait(2_000).Apply(new ReplaceService(Cluster.Web with { Nodes = List("node-1", "node-2"), SlowStartMs = 1_000 }));
        _cluster.Apply(new NodeServiceHealth("node-2", _cluster.Seen("node-2"), []));

        Percents("web").Should().Equal("node-1 83", "node-2 17");
    }

    [Fact]
    public void Table_RoundRobinWithPersistence_HasTheTurnsAndADigestOfItsOwn()
    {
        ServiceDefinition web = Cluster.Web with { Nodes = List("node-2=50", "node-1"), Scheduler = Scheduler.RoundRobin };
        _cluster.Apply(new ReplaceService(web));
        ForwardingTable before = _cluster.Table();

        _cluster.Apply(new ReplaceService(web with { Persistence = new(60_000, 24) }));

        ForwardingTable table = _cluster.Table();
        ServiceRow row = table.Services.Single(service => service.Lookup == RingLookup.Turns);
        table.Rings.Single(ring => ring.Id == row.Ring).Slots.Take(3).Select(slot => table.Nodes.Single(n => n.Index == slot).Name)
            .Should().Equal("node-1", "node-2", "node-1");
        table.Services.Where(service => service.Persistence is not null).Should().Equal(row);
        table.Digest.Should().NotBe(before.Digest);
    }

    [Fact]
    public void Table_WithOnlyClientLimits_HasADigestOfItsOwn()
    {
        _cluster.Apply(new ReplaceService(Cluster.Web));
        ForwardingTable before = _cluster.Table();

        _cluster.Apply(new ReplaceService(Cluster.Web with { ClientLimits = new(10, 5) }));

        _cluster.Table().Digest.Should().NotBe(before.Digest);
    }

    [Fact]
    public void Table_LeastConnections_HasTheWeightsOfTheService()
    {
        _cluster.Apply(new ReplaceService(Cluster.Web with { Nodes = List("node-2=5", "node-1"), Scheduler = Scheduler.LeastConnections }));

        ForwardingTable table = _cluster.Table();
        ServiceRow row = table.Services.Single(service => service.Lookup == RingLookup.FewestConnections);
        table.Rings.Single(ring => ring.Id == row.Ring).Weights.Should().Equal(
            new RingWeight(_cluster.Node("node-1").Place!.Index, 10_000), new RingWeight(_cluster.Node("node-2").Place!.Index, 500));
    }

    [Fact]
    public void Decide_DefinedNodeJoinsTheList_GetsConnectionsOnlyAfterItsCheck()
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, 2, Cluster.Web with { Nodes = List("n1") });
        nodes.Finds = (_, node, _) => node == "n2" ? Finding.Nothing : Finding.Passes;

        nodes.Simulation.Apply(new ReplaceService(Cluster.Web with { Nodes = List("n1", "n2") })).IsOk.Should().BeTrue();
        nodes.Run(3);
        nodes.Simulation.State.Services["web"].Input.Nodes.Should().Be(1);

        nodes.Finds = (_, _, _) => Finding.Passes;
        nodes.Run(5);
        nodes.Simulation.State.Services["web"].Input.Nodes.Should().Be(2);
    }

    [Fact]
    public void Decide_AgentFailsAServiceThatDoesNotListIt_IsNotFailingUntilItJoins()
    {
        ServiceDefinition other = Cluster.Service("other", 81);
        HealthSimulation simulation = new(health: null, Cluster.Web, other);
        simulation.Apply(new ReplaceService(other with { Nodes = List("n2") }));
        simulation.AddRoutable(2);
        simulation["n1"].NotServing = ["other"];
        simulation.Run(5);
        simulation.Record("n1").NotServing.Should().BeEmpty();

        simulation.Apply(new ReplaceService(other with { Nodes = Cluster.AllNodes }));
        simulation.State.Services["other"].Input.Nodes.Should().Be(1);
        simulation.Run(5);
        simulation.State.Services["other"].Input.Nodes.Should().Be(1);

        simulation["n1"].NotServing = [];
        simulation.Run(5);
        simulation.State.Services["other"].Input.Nodes.Should().Be(2);
    }

    [Fact]
    public void Decide_OnlyListedServiceOfANodeFails_TheNodeIsDown()
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, 3, Cluster.Web);
        nodes.Simulation.Apply(new AddService(Cluster.Service("other", 81) with { Nodes = List("n2") }));
        nodes.Run(6);

        nodes.Finds = (_, node, service) => (node, service) == ("n1", "web") ? Finding.Refused : Finding.Passes;
        nodes.Run(1);

        nodes.Simulation.Record("n1").Phase.Should().Be(NodePhase.Down);
    }

    [Theory]
    [InlineData("a b", "another character")]
    [InlineData("a,a=1", "'a' is listed twice")]
    [InlineData("a=1001", "'a' has 1001")]
    public void Replace_WrongList_IsRefused(string items, string message)
    {
        CommandAnswer answer = _cluster.Apply(new ReplaceService(Cluster.Web with { Nodes = List(items.Split(',')) }));

        answer.Field.Should().Be("nodes");
        answer.Message.Should().Contain(message);
    }

    [Fact]
    public void Replace_BeforeTheVersion_CannotBeRead()
    {
        Cluster cluster = Cluster.BootstrappedAt(StateVersions.ServicePolicy - 1);

        cluster.Apply(new ReplaceService(Cluster.Web with { Nodes = List("a") })).Outcome.Should().Be(CommandOutcome.Invalid);

        cluster.State.Services["web"].Definition.Should().Be(Cluster.Web);
    }

    [Fact]
    public void Check_ItemForNoNode_StandsAloneWithoutAWeight()
    {
        ListedNode none = new(ListedNode.NoNode);

        new NodeList([none]).Check().Should().BeNull();
        new NodeList([none, new("a")]).Check().Should().Contain("stands for no node");
        new NodeList([none with { Weight = 1 }]).Check().Should().Contain("stands for no node");
        new ListedNode[] { none, new("a*"), new("a") }.Select(item => item.IsOneNode).Should().Equal(false, false, true);
    }

    private void Set(NodeList nodes) => _cluster.Apply(new ReplaceService(Cluster.Web with { Nodes = nodes })).IsOk.Should().BeTrue();

    private IEnumerable<string> Percents(string service) =>
        _cluster.Shares(service).Select(share => $"{share.Key} {Math.Round(100.0 * share.Value / ForwardingTable.RingSlots)}");
}
