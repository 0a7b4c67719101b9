using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.State.Tests.Health;

/// <summary>The service "web" keeps failed nodes. Where the service "other" runs on the same nodes, no guard does that.</summary>
public sealed class IfAllFailTests
{
    private static readonly ServiceDefinition Web = Cluster.Web with { KeepsFailedNodes = true };

    [Theory]
    [InlineData(true, false, "n1 n2 n3")]
    [InlineData(true, true, "n1 n2 n3")]
    [InlineData(false, true, "")]
    public void DefinedNodes_AllFailTheCheck_StayUntilOnePasses(bool keeps, bool hasOther, string ring)
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 3, Web with { KeepsFailedNodes = keeps });
        if (hasOther)
            nodes.Simulation.Apply(new AddService(Cluster.Shared("other", 81))).IsOk.Should().BeTrue();
        nodes.Run(3);

        nodes.Finds = (_, _, service) => service == "web" ? Finding.Refused : Finding.Passes;
        nodes.Run(40);

        Ring(nodes.Simulation).Should().Be(ring);
        nodes.Simulation.State.Services["web"].IsOnFailedNodes.Should().Be(keeps);
        nodes.Finds = (_, node, service) => service == "web" && node != "n2" ? Finding.Refused : Finding.Passes;
        nodes.Run(1);
        Ring(nodes.Simulation).Should().Be("n2");
    }

    [Fact]
    public void GaleNodes_FailOneAfterTheOther_TheRingIsNeverEmpty()
    {
        HealthSimulation simulation = Start(Web);
        List<string> rings = [];

        foreach (string node in (string[])["n1", "n2", "n3"])
        {
            simulation[node].Status = ServingStatus.NotServing;
            for (int step = 0; step < 100; step++)
                rings.Add(Ring(simulation.Run(0.1)));
        }

        rings.Should().NotContain("").And.ContainInOrder("n2 n3", "n3", "n1 n2 n3");
        simulation.State.Nodes.Values.Should().OnlyContain(node => node.Fails == 0);
    }

    [Fact]
    public void FailedNodes_SomePortsAreClosed_OnlyTheOthersGetConnections()
    {
        HealthSimulation simulation = FailAll(Start(Web));

        simulation.ProbePorts(node => node == "n2" ? [] : ["web"]).Should().Be("n1 n2 n3");

        Ring(simulation).Should().Be("n2");
        simulation.RestartAll(TimeSpan.Zero);
        simulation.Apply(new DrainNode("n2", Force: false)).Message.Should().Contain("the last one of service 'web'");
        simulation.Apply(new DrainNode("n1", Force: false)).IsOk.Should().BeTrue();
    }

    [Fact]
    public void FailedNodes_AllPortsAreClosed_AreTriedInEachRoundUntilOneOpens()
    {
        HealthSimulation simulation = FailAll(Start(Web));
        simulation.ProbePorts("web");
        simulation.ProbePorts("web");
        Ring(simulation).Should().BeEmpty();

        simulation.ProbePorts(node => node == "n3" ? [] : ["web"]).Should().Be("n1 n2 n3");

        Ring(simulation).Should().Be("n3");
    }

    [Fact]
    public void FailedNodes_AreSilentDrainedOrBackups_GetNoConnections()
    {
        HealthSimulation simulation = FailAll(Start(Web with { BackupNodes = ["n4"] }, nodes: 4));

        simulation.Apply(new DrainNode("n1", Force: false)).IsOk.Should().BeTrue();
        simulation["n2"].Silent = true;

        Ring(simulation.Run(10)).Should().Be("n3");
        simulation["n4"].Status = ServingStatus.Serving;
        Ring(simulation.Run(5)).Should().Be("n4", "a backup node that works goes first");
    }

    [Fact]
    public void FailedNodes_TheirFlowGraceIsOver_KeepFlowsOnlyAsALastResort()
    {
        HealthSimulation simulation = FailAll(Start(Web with { FlowGraceMs = 0 }));
        Departed().Should().BeEmpty();

        simulation["n3"].Status = ServingStatus.Serving;
        simulation.Run(5);

        Departed().Should().Equal("n1", "n2");

        IEnumerable<string> Departed() =>
            ForwardingTableBuilder.Derive(simulation.State).Nodes.Where(row => !row.DepartedServices.IsEmpty).Select(row => row.Name);
    }

    [Fact]
    public void GaleNode_AsksForADrainAndStops_HasNotFailedUntilItAnswersWrongly()
    {
        HealthSimulation simulation = Start(Web, nodes: 1);
        SimulatedNode node = simulation["n1"];
        (node.NotServing, node.Draining) = (["web"], ["web"]);
        simulation.Run(2);
        (node.NotServing, node.Draining, node.Status, node.MayBeOtherRole) = ([], [], ServingStatus.NotServing, false);
        simulation.Run(10).Record("n1").DownReason.Should().Be(DownReason.Drained);

        node.MayBeOtherRole = true;

        Ring(simulation.Run(6)).Should().Be("n1");
    }

    [Theory]
    [InlineData(false, NodePhase.Down)]
    [InlineData(true, NodePhase.Routable)]
    public void DefinedNode_IsDrainedAndFails_StaysUpOnlyWithAWrongAnswer(bool answers, NodePhase phase)
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 3, Web);
        nodes.Simulation.Apply(new DrainNode("n1", Force: false)).IsOk.Should().BeTrue();
        Finding failure = answers ? Finding.WrongAnswer : Finding.Refused;

        nodes.Finds = (_, node, _) => node == "n1" ? failure : Finding.Passes;
        nodes.Run(10);

        nodes.Simulation.Record("n1").Phase.Should().Be(phase);
    }

    [Fact]
    public void Key_IsSetDuringTheOutageAndRemoved_TakesEffectAtOnce()
    {
        HealthSimulation simulation = Start(Cluster.Web);
        simulation.Apply(new AddService(Cluster.Shared("other", 81))).IsOk.Should().BeTrue();
        foreach (string node in simulation.State.Nodes.Keys)
            simulation[node].NotServing = ["web"];
        Ring(simulation.Run(5)).Should().BeEmpty();

        simulation.Apply(new ReplaceService(Web)).IsOk.Should().BeTrue();
        Ring(simulation).Should().Be("n1 n2 n3");

        simulation.Apply(new ReplaceService(Cluster.Web)).IsOk.Should().BeTrue();
        Ring(simulation).Should().BeEmpty();
    }

    [Fact]
    public void FailedNodes_TheServiceGetsAPortThatNoNodePasses_KeepTheFormerOne()
    {
        HealthSimulation simulation = FailAll(Start(Web));

        simulation.Apply(new ReplaceService(Web with { TargetPort = 9, TargetPortSet = true })).IsOk.Should().BeTrue();

        simulation.Run(20).State.Services["web"].Forwarded.TargetPort.Should().Be(Web.TargetPort);
    }

    [Fact]
    public void FailedNodes_HaveClosedPortsAndProbesAreTurnedOff_AreUsedAgain()
    {
        HealthSimulation simulation = FailAll(Start(Web));
        simulation.ProbePorts("web");
        simulation.ChangeLeader();

        simulation.Apply(new ReplaceService(Web with { Probes = false })).IsOk.Should().BeTrue();

        Ring(simulation.Run(20)).Should().Be("n1 n2 n3");
    }

    [Theory]
    [InlineData("first", "the scheduler")]
    [InlineData("backup", "backup_use")]
    [InlineData("database", "a database")]
    [InlineData("dialogue", "a dialogue")]
    [InlineData("http", null)]
    public void Check_TheCheckMaySelectARole_IsRefused(string kind, string? cause)
    {
        ServiceDefinition service = kind switch
        {
            "first" => Web with { Scheduler = Scheduler.First },
            "backup" => Web with { BackupNodes = ["n1"], BackupUse = BackupUse.First },
            "database" => Web with { HealthCheck = new() { Type = CheckType.MySql, User = "check" } },
            "dialogue" => Web with { HealthCheck = new() { Send = "ROLE\r\n", Expect = "master" } },
            _ => Web with { HealthCheck = new() { Type = CheckType.Http, Expect = "ok" } },
        };

        (service with { KeepsFailedNodes = false }).Check().Should().BeNull();
        if (cause is null)
            service.Check().Should().BeNull();
        else
            $"{service.Check()}".Should().StartWith("(if_all_fail, ").And.Contain(cause);
    }

    private static HealthSimulation Start(ServiceDefinition web, int nodes = 3)
    {
        HealthSimulation simulation = new();
        simulation.Apply(new ReplaceService(web)).IsOk.Should().BeTrue();
        return simulation.AddRoutable(nodes);
    }

    private static HealthSimulation FailAll(HealthSimulation simulation)
    {
        foreach (string node in simulation.State.Nodes.Keys)
            simulation[node].Status = ServingStatus.NotServing;
        return simulation.Run(3);
    }

    /// <summary>Returns the nodes in the ring of the forwarding table.</summary>
    private static string Ring(HealthSimulation simulation)
    {
        ForwardingTable table = ForwardingTableBuilder.Derive(simulation.State);
        IEnumerable<NodeIndex> slots = table.Rings.Where(ring => ring.Id == simulation.State.Services["web"].Ring).SelectMany(r => r.Slots);
        return string.Join(' ', table.Nodes.IntersectBy(slots, node => node.Index).Select(node => node.Name).Order(StringComparer.Ordinal));
    }
}
