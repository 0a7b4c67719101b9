using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Tests.Health;

namespace GaleLb.State.Tests.Services;

/// <summary>When the failed node n1 keeps the connections on which it still sends data.</summary>
public sealed class ActiveConnectionTests
{
    private const uint Version = StateVersions.SilentFlows;

    [Theory]
    [InlineData(Version, nameof(Finding.NoAnswer), NodeFlows.RefuseSilent)]
    [InlineData(Version, nameof(Finding.Refused), NodeFlows.RefuseSilent)]
    [InlineData(Version, nameof(Finding.WrongAnswer), NodeFlows.Refuse)]
    [InlineData(Version - 1, nameof(Finding.NoAnswer), NodeFlows.Refuse)]
    public void StaticNode_FailsForFlowGrace_KeepsThemUnlessItsAnswerIsWrong(uint version, string finding, NodeFlows flows)
    {
        CheckedNodes nodes = new(version, 3) { Finds = (_, node, _) => node == "n1" ? Enum.Parse<Finding>(finding) : Finding.Passes };

        nodes.Run(10);
        Row(nodes.Simulation).Flows.Should().Be(NodeFlows.Keep);
        Row(nodes.Simulation).WatchedServices.IsEmpty.Should().Be(version < Version);
        nodes.Run(30);

        Row(nodes.Simulation).Flows.Should().Be(flows);
        Row(nodes.Simulation).WatchedServices.IsEmpty.Should().Be(flows == NodeFlows.Refuse);
        nodes.Simulation.Proposed.Count(command => command is NodeFlowsRefused or NodeSilentFlowsRefused).Should().Be(1);
    }

    [Fact]
    public void StaticNode_OneReplicaGetsAWrongAnswerLater_KeepsNoneFromThenOn()
    {
        CheckedNodes nodes = new(Version, 3) { Finds = (_, node, _) => node == "n1" ? Finding.NoAnswer : Finding.Passes };
        nodes.Run(40);
        Func<string, string, string, Finding> silent = nodes.Finds;

        nodes.Finds = (replica, node, service) => (replica, node) is ("lb-2", "n1") ? Finding.WrongAnswer : silent(replica, node, service);
        nodes.Run(1);
        nodes.Finds = silent;
        nodes.Run(1);

        Row(nodes.Simulation).Flows.Should().Be(NodeFlows.Refuse);
    }

    [Theory]
    [InlineData(ServingStatus.NotServing, false, false, NodeFlows.RefuseSilent)]
    [InlineData(ServingStatus.NotServing, true, false, NodeFlows.Refuse)]
    [InlineData(ServingStatus.NotServing, true, true, NodeFlows.Refuse)]
    [InlineData(ServingStatus.NotServing, null, false, NodeFlows.Refuse)]
    [InlineData(ServingStatus.Serving, null, true, NodeFlows.RefuseSilent)]
    [InlineData(ServingStatus.Leaving, null, true, NodeFlows.Refuse)]
    public void RegisteredNode_IsOut_ItsLastReportDecides(ServingStatus status, bool? isWrong, bool fallsSilent, NodeFlows flows)
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);

        (simulation["n1"].Status, simulation["n1"].HasWrongAnswer) = (status, isWrong);
        simulation.Run(2)["n1"].Silent = fallsSilent;

        Row(simulation.Run(45)).Flows.Should().Be(flows);
    }

    [Fact]
    public void Table_NodeHasOtherKindsOfServices_TheirFlowsEndAsTheirKeysSay()
    {
        HealthSimulation simulation = new();
        ServiceDefinition[] others =
        [
            Cluster.Shared("own", 81) with { FlowGraceMs = 30_000 },
            Cluster.Shared("first", 82) with { Scheduler = Scheduler.First, Nodes = NodeListTests.List("n1", "n2") },
            Cluster.Shared("udp", 83) with { Protocol = Protocol.Udp },
            Cluster.Shared("direct", 84, "192.0.2.9") with { Forwarding = ForwardingMode.L3, TargetPort = 84 },
            Cluster.Shared("lasting", 85) with { FlowGraceMs = ServiceDefinition.Forever },
        ];
        Array.ForEach(others, service => simulation.Apply(new AddService(service)).IsOk.Should().BeTrue(service.Name));

        NodeRow row = Row(FailFirst(simulation));

        row.Flows.Should().Be(NodeFlows.RefuseSilent);
        Names(row.WatchedServices).Should().Equal("web");
        Names(row.DepartedServices).Should().BeEquivalentTo("own", "first", "udp", "direct");

        IEnumerable<string> Names(IEnumerable<ServiceId> ids) =>
            ForwardingTableBuilder.Derive(simulation.State).Services.Where(service => ids.Contains(service.Id)).Select(s => s.Name);
    }

    [Theory]
    [InlineData(10_000, null)]
    [InlineData(30_000, 30_000L)]
    public void Table_OperatorHasSetFlowGrace_KeepsNone(long ofCluster, long? ofService)
    {
        HealthSimulation simulation = new(new NodeHealthSettings { FlowGraceMs = ofCluster });
        simulation.Apply(new ReplaceService(Cluster.Web with { FlowGraceMs = ofService })).IsOk.Should().BeTrue();

        Row(FailFirst(simulation)).Flows.Should().Be(NodeFlows.Refuse);
        simulation.Record("n1").Refusal.Should().Be(FlowRefusal.All);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Table_OperatorBansTheNodeOrSetsFlowGraceLater_KeepsNone(bool bans)
    {
        HealthSimulation simulation = FailFirst(new HealthSimulation());

        simulation.Apply(bans ? new BanNode("n1", null, "", Force: false) : new ReplaceService(Cluster.Web with { FlowGraceMs = 0 }));

        Row(simulation).Flows.Should().Be(NodeFlows.Refuse);
    }

    [Fact]
    public void Refusal_AllReplicasRestart_LastsUntilTheNodeReturns()
    {
        HealthSimulation simulation = FailFirst(new HealthSimulation());

        simulation.RestartAll(without: TimeSpan.FromSeconds(1));

        Row(simulation.Run(10)).Flows.Should().Be(NodeFlows.RefuseSilent);
        simulation["n1"].Status = ServingStatus.Serving;
        (Row(simulation.Run(2)).Flows, Row(simulation).WatchedServices.Length).Should().Be((NodeFlows.Keep, 0));
    }

    [Fact]
    public void Apply_AfterAnotherRefusal_CanOnlyEndMore()
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(3);
        cluster.Apply(new NodeDown("node-1", cluster.Seen("node-1"), DownReason.Timeout));
        string digest = cluster.Table().Digest;
        RefuseSilent().Should().Be(CommandOutcome.Conflict, "flow_grace has not passed");
        cluster.Wait(30_000);

        RefuseSilent().Should().Be(CommandOutcome.Ok);
        cluster.Table().Digest.Should().NotBe(digest);
        cluster.State.Events.Last(e => e.Kind == EventKind.NodeFlowsRefused).Text.ToString().Should().StartWith("only the silent ones");
        RefuseSilent().Should().Be(CommandOutcome.Conflict);
        cluster.Apply(new NodeFlowsRefused("node-1", cluster.Seen("node-1"))).IsOk.Should().BeTrue();
        RefuseSilent().Should().Be(CommandOutcome.Conflict);

        CommandOutcome RefuseSilent() => cluster.Apply(new NodeSilentFlowsRefused("node-1", cluster.Seen("node-1"))).Outcome;
    }

    private static HealthSimulation FailFirst(HealthSimulation simulation)
    {
        SimulatedNode node = simulation.AddRoutable(3)["n1"];
        (node.Status, node.HasWrongAnswer) = (ServingStatus.NotServing, false);
        return simulation.Run(45);
    }

    private static NodeRow Row(HealthSimulation simulation) =>
        ForwardingTableBuilder.Derive(simulation.State).Nodes.Single(row => row.Name == "n1");
}
