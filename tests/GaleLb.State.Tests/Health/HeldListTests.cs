using System.Net;
using GaleLb.Decisions.Health;
using GaleLb.Decisions.Preview;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Tests.Services;

namespace GaleLb.State.Tests.Health;

/// <summary>One edit switches a service from the blue nodes n1 and n2 to the green ones n3 and n4.</summary>
public sealed class HeldListTests
{
    private static readonly ServiceDefinition Blue = Cluster.Web with { Nodes = NodeListTests.List("n1", "n2") };
    private static readonly ServiceDefinition Green = Cluster.Web with { Nodes = NodeListTests.List("n3", "n4") };

    [Fact]
    public void Switch_TheNewNodesPass_ChangesAllNodesWithOneEntry()
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 4, Blue);
        nodes.Simulation.State.Events.Last(e => e.Subject == "n4").Cause.Should().Be("no service checks it");

        Apply(nodes.Simulation, Green).IsOk.Should().BeTrue();

        Rings(nodes, seconds: 5).Should().Equal("n1 n2", "n3 n4");
        nodes.Simulation.State.Services["web"].Pending.Should().BeNull();
    }

    [Fact]
    public void Switch_TheSameFileDefinesTheNewNodes_WaitsForThem()
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 2, Blue);
        NodeDefinition[] green = [Defined("n3", 3), Defined("n4", 4)];

        Apply(nodes.Simulation, Green, Overrides.None, green).IsOk.Should().BeTrue();

        Rings(nodes, seconds: 5).Should().Equal("n1 n2", "n3 n4");
    }

    [Fact]
    public void Switch_NoNewNodePasses_TheFormerNodesServeAndAreCheckedUntilOneDoes()
    {
        HealthSimulation simulation = WithHeartbeats(Blue);
        Fail(simulation, "n3", "n4");
        Apply(simulation, Green).IsOk.Should().BeTrue();
        Rings(simulation, seconds: 60).Should().Equal("n1 n2");
        simulation.State.Events.Should().ContainSingle(e => e.Cause.StartsWith("no node of its new list", StringComparison.Ordinal));
        simulation.Proposed.OfType<RetryCheck>().Should().BeEmpty("only the trials of new nodes count");
        simulation.RestartAll(TimeSpan.FromSeconds(1));
        simulation["n1"].NotServing = ["web"];
        Rings(simulation, seconds: 5).Should().Equal("n1 n2", "n2");

        (simulation["n4"].Status, simulation["n4"].PassedTrials) = (ServingStatus.Serving, ["web"]);

        Rings(simulation, seconds: 15).Should().Equal("n2", "n4");
    }

    [Theory]
    [InlineData("back", "n1 n2")]
    [InlineData("other key", "n1 n2")]
    [InlineData("forced", "")]
    [InlineData("skip checks", "")]
    public void Switch_IsHeld_ALaterChangeDecidesAnew(string change, string ring)
    {
        HealthSimulation simulation = WithHeartbeats(Blue);
        Fail(simulation, "n3", "n4");
        Apply(simulation, Green).IsOk.Should().BeTrue();
        simulation.Run(10);

        CommandAnswer answer = change switch
        {
            "back" => Apply(simulation, Blue),
            "other key" => Apply(simulation, Green with { LogConnections = true }),
            "forced" => Apply(simulation, Green with { LogConnections = true }, Overrides.Force),
            _ => simulation.Apply(new RetryCheck("web", default, Force: true)),
        };

        answer.IsOk.Should().BeTrue();
        Rings(simulation, seconds: 10).Should().EndWith(ring).And.HaveCountLessThanOrEqualTo(ring.Length > 0 ? 1 : 2);
        simulation.State.Services["web"].IsSwitching.Should().Be(change == "other key");
    }

    [Theory]
    [InlineData("forced", true)]
    [InlineData("first", true)]
    [InlineData("version 10", false)]
    [InlineData("no such nodes", false)]
    [InlineData("a node stays", true)]
    public void Switch_MustNotWait_TakesEffectOrIsRefused(string kind, bool isAccepted)
    {
        Scheduler scheduler = kind == "first" ? Scheduler.First : Scheduler.Maglev;
        CheckedNodes nodes = new(kind == "version 10" ? 10 : ClusterState.StateVersionMax, nodes: 4, Blue with { Scheduler = scheduler });
        ServiceDefinition next = kind switch
        {
            "no such nodes" => Green with { Nodes = NodeListTests.List("gren-*") },
            "a node stays" => Green with { Nodes = NodeListTests.List("n2", "n3") },
            _ => Green with { Scheduler = scheduler },
        };

        CommandAnswer answer = Apply(nodes.Simulation, next, kind == "forced" ? Overrides.Force : Overrides.None);

        answer.IsOk.Should().Be(isAccepted);
        nodes.Simulation.State.Services["web"].IsSwitching.Should().BeFalse();
        nodes.Simulation.Ring("web").Contains("n1").Should().Be(!answer.IsOk);
    }

    [Fact]
    public void Switch_OfUdp_FlowGraceBeginsWhenTheFormerNodesLeave()
    {
        ServiceDefinition blue = Blue with { Protocol = Protocol.Udp, HealthCheck = new() { Type = CheckType.Udp } };
        HealthSimulation simulation = WithHeartbeats(blue);
        Fail(simulation, "n3", "n4");
        Apply(simulation, blue with { Nodes = Green.Nodes }).IsOk.Should().BeTrue();
        simulation.Run(60).Record("n1").Departures.Should().BeEmpty();

        (simulation["n4"].Status, simulation["n4"].PassedTrials) = (ServingStatus.Serving, ["web"]);
        simulation.Until(() => simulation.Ring("web").Contains("n4"), atMost: 15);

        simulation.Record("n1").Departures.Should().ContainSingle(departure => departure.Since == simulation.State.LogTime);
    }

    [Fact]
    public void Switch_OnlyABackupNodePasses_KeepsTheFormerNodes()
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 5, Blue with { BackupNodes = ["n5"] });
        nodes.Finds = (_, node, _) => node is "n3" or "n4" ? Finding.Refused : Finding.Passes;

        Apply(nodes.Simulation, Green with { BackupNodes = ["n5"] }).IsOk.Should().BeTrue();

        Rings(nodes, seconds: 20).Should().Equal("n1 n2");
    }

    [Fact]
    public void Switch_TheFormerNodesServeAsALastResort_KeepsThem()
    {
        HealthSimulation simulation = WithHeartbeats(Blue with { KeepsFailedNodes = true });
        Fail(simulation, "n1", "n2", "n3", "n4");

        Apply(simulation.Run(3), Green with { KeepsFailedNodes = true }).IsOk.Should().BeTrue();

        Rings(simulation, seconds: 20).Should().Equal("n1 n2");
    }

    [Theory]
    [InlineData(true, "n3 n4")]
    [InlineData(false, "n1 n2")]
    public void Switch_WithSecondAddresses_ClientsOfBothVersionsAlwaysHaveANode(bool doNewOnesPass, string last)
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 4, Blue);
        HealthSimulation simulation = nodes.Simulation;
        foreach (NodeRecord node in simulation.State.Nodes.Values)
            simulation.Apply(new DefineNode(node.Definition! with { SecondAddress = IPAddress.Parse($"fd00::{node.Name[1..]}") }));
        nodes.Run(5);
        int steps = 0;
        nodes.FindsAtSecond = (_, node) => node is "n1" or "n2" || (doNewOnesPass && steps > 10) ? Finding.Passes : Finding.Refused;

        Apply(simulation, Green).IsOk.Should().BeTrue();

        for (; steps < 200; steps++)
        {
            nodes.Run(0.1);
            simulation.Ring("web").Select(simulation.Record).Should().Contain(node => node.SecondNotServing.IsEmpty);
        }

        string.Join(' ', simulation.Ring("web")).Should().Be(last);
    }

    [Fact]
    public void Switch_IsHeldAndAFormerNodeIsRenamed_TheNodeStays()
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 0, Blue);
        NodeDefinition[] defined = [.. Enumerable.Range(1, 4).Select(n => Defined($"n{n}", n))];
        Apply(nodes.Simulation, Blue, Overrides.None, defined).IsOk.Should().BeTrue();
        nodes.Finds = (_, node, _) => node is "n3" or "n4" ? Finding.Refused : Finding.Passes;
        nodes.Run(6);
        Apply(nodes.Simulation, Green, Overrides.None, defined).IsOk.Should().BeTrue();
        nodes.Run(10);

        ClusterSettings file = new(new(), [Green]) { Nodes = [Defined("old", 1), .. defined[1..]] };
        nodes.Simulation.Apply(new ApplySettings(file, [], Prune: true, Overrides.None)).IsOk.Should().BeTrue();

        Rings(nodes, seconds: 10).Should().Equal("n2 old");
    }

    [Fact]
    public void Switch_OfUdp_ThePreviewSaysThatFlowsOfTheFormerNodesEnd()
    {
        ServiceDefinition blue = Blue with { Protocol = Protocol.Udp, HealthCheck = new() { Type = CheckType.Udp } };
        HealthSimulation simulation = WithHeartbeats(blue);
        ClusterState before = simulation.State;

        Apply(simulation, blue with { Nodes = Green.Nodes }).IsOk.Should().BeTrue();

        new EndingConnections(before, simulation.State)
            .Find(Protocol.Udp, IPAddress.Loopback, new(IPAddress.Loopback, blue.Port), before.Nodes["n1"].Place!.Index)
            .Should().Be(("web", "n1"));
    }

    private static NodeDefinition Defined(string name, int number) => new(name, IPAddress.Parse($"10.0.0.{number}"), 0, 100, []);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Node_JoinsAgainWithoutAFlowGrace_KeepsItsConnectionsUntilItFails(bool byList)
    {
        ServiceDefinition blue = Blue with { FlowGraceMs = 0 };
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 4, blue);
        HealthSimulation simulation = nodes.Simulation;
        simulation.Apply(new AddService(Cluster.Shared("other", 81))).IsOk.Should().BeTrue();
        NodeDefinition node = simulation.Record("n1").Definition!;
        Command leave = byList ? new ReplaceService(blue with { Nodes = Green.Nodes }) : new DefineNode(node with { Services = ["other"] });
        simulation.Apply(leave).IsOk.Should().BeTrue();
        nodes.Run(3);

        simulation.Apply(byList ? new ReplaceService(blue) : new DefineNode(node)).IsOk.Should().BeTrue();

        EndsFlows().Should().BeFalse("no check has failed");
        nodes.Run(3);
        nodes.Finds = (_, name, service) => (name, service) is ("n1", "web") ? Finding.Refused : Finding.Passes;
        nodes.Run(1);
        EndsFlows().Should().BeTrue();

        bool EndsFlows() => !ForwardingTableBuilder.Derive(simulation.State).Nodes.Single(row => row.Name == "n1").DepartedServices.IsEmpty;
    }

    private static HealthSimulation WithHeartbeats(ServiceDefinition service)
    {
        HealthSimulation simulation = new();
        Apply(simulation, service).IsOk.Should().BeTrue();
        simulation.AddRoutable(4);
        simulation["n1"].PassedTrials = simulation["n2"].PassedTrials = ["web"];
        return simulation;
    }

    private static void Fail(HealthSimulation simulation, params string[] nodes)
    {
        foreach (string node in nodes)
            (simulation[node].Status, simulation[node].PassedTrials) = (ServingStatus.NotServing, []);
    }

    private static CommandAnswer Apply(
        HealthSimulation simulation, ServiceDefinition service, Overrides overrides = Overrides.None, params NodeDefinition[] added) =>
        simulation.Apply(new ApplySettings(new ClusterSettings(new(), [service]) { Nodes = [.. added] }, [], Prune: false, overrides));

    private static List<string> Rings(CheckedNodes nodes, int seconds) => Rings(nodes.Simulation, seconds, () => nodes.Run(0.1));

    private static List<string> Rings(HealthSimulation simulation, int seconds) => Rings(simulation, seconds, () => simulation.Run(0.1));

    /// <summary>Returns the rings that the service has had, one after the other.</summary>
    private static List<string> Rings(HealthSimulation simulation, int seconds, Action step)
    {
        List<string> rings = [];
        for (int steps = 0; steps < 10 * seconds; steps++)
        {
            string ring = string.Join(' ', simulation.Ring("web"));
            simulation.State.Services["web"].Input.Nodes.Should().Be(simulation.Ring("web").Count());
            if (rings.Count == 0 || rings[^1] != ring)
                rings.Add(ring);
            step();
        }

        return rings;
    }
}
