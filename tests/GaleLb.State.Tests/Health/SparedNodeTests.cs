using System.Net;
using GaleLb.Decisions.Health;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Tests.Services;

namespace GaleLb.State.Tests.Health;

/// <summary>Nodes lose their heartbeats, while probes still reach their servers.</summary>
public sealed class SparedNodeTests
{
    [Theory]
    [InlineData(11, 2, 0)]
    [InlineData(12, 1, 1)]
    [InlineData(12, 2, 2)]
    [InlineData(12, 5, 5)]
    public void Silence_OfAllNodesWhoseServersAnswer_RemovesNone(uint version, int nodes, int staying)
    {
        HealthSimulation simulation = new HealthSimulation(version).AddRoutable(nodes);

        foreach (int n in Enumerable.Range(1, nodes))
            Block(simulation, $"n{n}").Run(1.0 / nodes);

        simulation.Run(60).Ring("web").Should().HaveCount(staying);
    }

    [Fact]
    public void Silence_EndsNodeByNode_CostsNoFailure()
    {
        HealthSimulation simulation = SilentPair();
        simulation.State.Events.Last(e => e.Subject == "n1").Cause.Should().EndWith("stays routable: no healthy node can take over web");

        simulation["n1"].Silent = false;
        simulation.Run(1)["n2"].Silent = false;

        simulation.Run(10).State.Nodes.Values.Should().OnlyContain(node => node.InRing && !node.IsSuspect && !node.IsSpared);
        simulation.State.Events.Should().NotContain(e => e.Kind == EventKind.NodeDown);
    }

    [Fact]
    public void Silence_OfOneNodeAfterTheOther_KeepsTheLastUntilAnotherIsHealthy()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);

        Block(simulation, "n1").Run(20).Ring("web").Should().Equal("n2");
        Block(simulation, "n2").Run(60).Ring("web").Should().Equal("n2");

        simulation["n1"].Silent = false;
        simulation.Run(5).Ring("web").Should().Equal("n1");
    }

    [Theory]
    [InlineData(true, "n2")]
    [InlineData(false, "n1")]
    public void Silence_BesideABackupOrADrainedNode_YieldsOnlyToTheBackup(bool isBackup, string ring)
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        Command change = isBackup ? new ReplaceService(Cluster.Web with { BackupNodes = ["n2"] }) : new DrainNode("n2", Force: false);
        simulation.Apply(change).IsOk.Should().BeTrue();

        Block(simulation.Run(5), "n1").Run(60).Ring("web").Should().Equal(ring);
    }

    [Fact]
    public void SparedNode_AnotherIsHeardButStillASuspect_Stays()
    {
        HealthSimulation simulation = SilentPair();
        simulation.Losing = command => command is NodeSuspectCleared;

        simulation["n2"].Silent = false;

        simulation.Run(30).Ring("web").Should().Equal("n1", "n2");
    }

    [Fact]
    public void Silence_OfOneServiceInALargerCluster_KeepsItsNodesOnlyThere()
    {
        HealthSimulation simulation = With(Db("n1", "n2"), nodes: 8);

        Block(simulation, "n1", "n2").Run(60);

        simulation.Ring("db").Should().Equal("n1", "n2");
        simulation.Ring("web").Should().Equal("n3", "n4", "n5", "n6", "n7", "n8");
        simulation["n1"].Silent = simulation["n2"].Silent = false;
        simulation.Run(5).Ring("web").Should().HaveCount(8);
    }

    [Theory]
    [InlineData("", true, "")]
    [InlineData("", false, "")]
    [InlineData("n1", true, "n1")]
    [InlineData("n2", true, "n2")]
    public void Silence_OfAPairWithDeadServers_RemovesThose(string living, bool isCertain, string ring)
    {
        HealthSimulation simulation = Block(new HealthSimulation().AddRoutable(2), "n1", "n2");
        foreach (SimulatedNode dead in new[] { simulation["n1"], simulation["n2"] }.Where(node => node.Name != living))
            (dead.OpenPorts, dead.AreOtherPortsClosed) = ([], isCertain);

        string.Join(' ', simulation.Run(30).Ring("web")).Should().Be(ring);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void SparedNode_PortCloses_OutlastsARestartOfItsServerButNotItsEnd(bool isLeaderNew)
    {
        HealthSimulation simulation = SilentPair();
        if (isLeaderNew)
            simulation.RestartAll(TimeSpan.Zero);

        simulation["n1"].OpenPorts = [];
        simulation.Until(() => !simulation.Record("n1").Closed.IsEmpty, atMost: 11);
        simulation.Run(3)["n1"].OpenPorts = ["web"];
        simulation.Run(30).Ring("web").Should().Equal("n1", "n2");

        simulation["n1"].OpenPorts = [];
        simulation.Run(20).Ring("web").Should().Equal("n2");
        simulation.Record("n1").Should().Match<NodeRecord>(node => node.DownReason == DownReason.Timeout && node.Fails == 1);
    }

    [Fact]
    public void SparedNode_OneOfItsPortsIsClosed_LeavesThatService()
    {
        HealthSimulation simulation = Block(With(Db("n1"), nodes: 1), "n1");
        simulation["n1"].OpenPorts = ["db"];

        simulation.Run(30).Ring("web").Should().BeEmpty();
        simulation.Ring("db").Should().Equal("n1");
    }

    [Fact]
    public void SparedNode_TooFewReplicasReportProbes_Stays()
    {
        HealthSimulation simulation = new HealthSimulation { AreProbesAnswered = false }.AddRoutable(1);

        simulation["n1"].Silent = true;

        simulation.Run(60).Ring("web").Should().Equal("n1");
    }

    [Theory]
    [InlineData(ServingStatus.Leaving)]
    [InlineData(ServingStatus.NotServing)]
    public void SparedNode_ReportsAStopOrAFailure_Leaves(ServingStatus status)
    {
        HealthSimulation simulation = SilentPair();

        (simulation["n1"].Silent, simulation["n1"].Status) = (false, status);

        simulation.Run(1).Ring("web").Should().Equal("n2");
    }

    [Fact]
    public void Silence_AfterAFailedCheck_SparesNoNode()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation["n1"].Status = simulation["n2"].Status = ServingStatus.NotServing;
        simulation.Until(() => simulation.Record("n2").IsSuspect, atMost: 2);

        Block(simulation, "n1", "n2").Run(30).Ring("web").Should().BeEmpty();
    }

    [Fact]
    public void Silence_ServiceAllowsNoProbes_SparesNoNode()
    {
        HealthSimulation simulation = new();
        simulation.Apply(new ReplaceService(Cluster.Web with { Probes = false })).IsOk.Should().BeTrue();

        Block(simulation.AddRoutable(2), "n1", "n2").Run(30).Ring("web").Should().BeEmpty();
    }

    [Theory]
    [InlineData(Scheduler.First)]
    [InlineData(Scheduler.Maglev)]
    public void SparedPrimary_TheStandbyIsPromoted_LeavesThatServiceAtOnce(Scheduler scheduler)
    {
        HealthSimulation simulation = With(Db("n1", "n2") with { Scheduler = scheduler }, nodes: 2);
        simulation["n2"].NotServing = ["db", "web"];
        Block(simulation.Run(5), "n1").Run(30).Ring("db").Should().Equal("n1");

        simulation["n2"].NotServing = ["web"];
        simulation.Until(() => simulation.Record("n2").Passes("db"), atMost: 5);

        simulation.Run(0.1).Ring("db").Should().Equal("n2");
        simulation.Ring("web").Should().Equal("n1");
    }

    [Fact]
    public void SparedWriter_Dies_NoSilentStandbyTakesOver()
    {
        HealthSimulation simulation = With(Db("n1", "n2") with { Scheduler = Scheduler.First }, nodes: 2);
        Block(simulation, "n1", "n2").Run(30).Ring("db").Should().Equal("n1");

        simulation["n1"].OpenPorts = [];

        simulation.Run(30).Ring("db").Should().BeEmpty();
        simulation.Ring("web").Should().Equal("n2");
    }

    [Fact]
    public void GuardedSuspect_IsUnreachableBesideSparedNodes_Leaves()
    {
        HealthSimulation simulation = Block(new HealthSimulation().AddRoutable(4), "n1", "n2", "n3", "n4").Run(30);

        simulation.Probe(isReached: false).Should().Be("n3 n4");

        simulation.Ring("web").Should().Equal("n1", "n2");
    }

    [Fact]
    public void SparedNode_OfAServiceWithWithdrawAfter_KeepsItsAddressAnnounced()
    {
        HealthSimulation simulation = new();
        ServiceDefinition anycast = Cluster.Service("web", 8080, "192.0.2.1") with { WithdrawAfterMs = 1000 };
        simulation.Apply(new ReplaceService(anycast)).IsOk.Should().BeTrue();

        Block(simulation.AddRoutable(1), "n1").Run(30);

        AnycastAddress.Find(simulation.State, IPAddress.Parse("192.0.2.1"))!.HasNode(simulation.State).Should().BeTrue();
    }

    [Fact]
    public void Silence_BesideAStaticNodeWithLateResults_SparesNoNode()
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 1, Cluster.Web with { Nodes = Cluster.AllNodes });
        nodes.Simulation.Add("agent", "10.0.0.9");
        nodes.Run(5);
        Block(nodes.Simulation, "agent").Ring("web").Should().Equal("agent", "n1");
        nodes.Run(1);

        nodes.Simulation.Run(4.2).Ring("web").Should().Equal("n1");
    }

    [Theory]
    [InlineData("passes", false)]
    [InlineData("fails", true)]
    [InlineData("fails this service", true)]
    [InlineData("answers no client", true)]
    public void Silence_BesideANodeWhoseFailureIsNotInTheLogYet_SparesTheNode(string other, bool isSpared)
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation.Losing = command => command is NodeDecision { Node: "n2" };
        simulation["n2"].Status = other == "fails" ? ServingStatus.NotServing : ServingStatus.Serving;
        simulation["n2"].NotServing = other == "fails this service" ? ["web"] : [];
        simulation.Check.Unanswered(other == "answers no client" ? ["n2"] : []);

        Block(simulation, "n1").Run(20).Record("n1").IsSpared.Should().Be(isSpared);
    }

    [Theory]
    [InlineData("this silence", "")]
    [InlineData("an earlier silence", "n1")]
    [InlineData("the time as a suspect", "n1")]
    public void SparedNode_ProbeFindsAClosedPort_CountsOnlyIfItBeganWhileItWasSpared(string probedIn, string ring)
    {
        HealthSimulation simulation = new HealthSimulation { AreProbesAnswered = false }.AddRoutable(1);
        NodeRecord earlier = Block(simulation, "n1").Run(10).Record("n1");
        simulation["n1"].Silent = false;
        NodeRecord present = Block(simulation.Run(10), "n1").Run(10).Record("n1");
        NodeRecord probed = probedIn == "an earlier silence" ? earlier : present with { IsSpared = probedIn == "this silence" };

        simulation.Check.ProbedPorts(probed, ["web"], NodeReach.Unreachable, simulation.Now);

        string.Join(' ', simulation.Run(2).Ring("web")).Should().Be(ring);
    }

    [Theory]
    [InlineData("n1 n2", true)]
    [InlineData("n1", false)]
    public void Suspect_ReturnsBeforeASuspectWriter_WaitsOnlyIfItCouldTakeOver(string listed, bool waits)
    {
        HealthSimulation simulation = new(new NodeHealthSettings { MinRoutable = 3 });
        simulation.Apply(new AddService(Db(listed.Split(' ')) with { Scheduler = Scheduler.First })).IsOk.Should().BeTrue();
        Block(simulation.AddRoutable(3).Run(10), "n2").Run(6);
        Block(simulation, "n1").Run(10).Ring("db").Should().Equal("n1");

        simulation["n2"].Silent = false;

        simulation.Run(1).Record("n2").IsSuspect.Should().Be(waits);
    }

    private static HealthSimulation SilentPair() => Block(new HealthSimulation().AddRoutable(2), "n1", "n2").Run(30);

    private static ServiceDefinition Db(params string[] nodes) => Cluster.Service("db", 5432) with { Nodes = NodeListTests.List(nodes) };

    private static HealthSimulation With(ServiceDefinition service, int nodes)
    {
        HealthSimulation simulation = new();
        simulation.Apply(new AddService(service)).IsOk.Should().BeTrue();
        return simulation.AddRoutable(nodes).Run(10);
    }

    private static HealthSimulation Block(HealthSimulation simulation, params string[] nodes)
    {
        foreach (string node in nodes)
            (simulation[node].Silent, simulation[node].OpenPorts) = (true, ["db", "web"]);
        return simulation;
    }
}
