using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Health;

/// <summary>Nodes that send heartbeats but answer no connections.</summary>
public sealed class UnansweredNodeTests
{
    [Fact]
    public void Unanswered_HeartbeatsContinue_LeavesAtOnceAndMustPassItsChecks()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3).Run(0.5);

        simulation.Check.Unanswered(["n1"]).Should().Equal("n1");
        simulation.Run(0.1);

        simulation.Record("n1").Should().Match<NodeRecord>(
            n => n.Phase == NodePhase.Down && n.DownReason == DownReason.Unanswered && n.Fails == 1);
        simulation.Run(2).Probe(isReached: true);
        simulation.Record("n1").Phase.Should().Be(NodePhase.Probing, "its earlier passes do not count");
        simulation.Run(0.9);
        simulation.Record("n1").Phase.Should().Be(NodePhase.Routable);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Unanswered_HeartbeatRepeatsAnOlderCheck_StaysDownAndFailsOnce(int checksBeforeRouting)
    {
        HealthSimulation simulation = GoneDown(new() { ChecksBeforeRouting = checksBeforeRouting }).Run(0.9);

        simulation["n1"].Status = ServingStatus.NotServing;
        simulation.Run(10);

        simulation.Record("n1").Fails.Should().Be(1);
        simulation.ProposedFor("n1").Should().NotContain(command => command is NodeReturned);
    }

    [Fact]
    public void Unanswered_AllOtherNodesStop_ReturnsWithItsNextHeartbeat()
    {
        HealthSimulation simulation = GoneDown(new() { ChecksBeforeRouting = 1 });

        simulation["n2"].Status = simulation["n3"].Status = ServingStatus.Leaving;
        simulation.Run(1.8);

        simulation.Record("n1").Phase.Should().Be(NodePhase.Routable);
    }

    [Fact]
    public void Unanswered_EmptyServiceThatDoesNotUseTheNode_DoesNotShortenTheWait()
    {
        HealthSimulation simulation = GoneDown(new());

        simulation.Apply(new AddService(Cluster.Service("db", 5432) with { Nodes = new([new("db-*")]), FlowGraceMs = 1_000 }))
            .IsOk.Should().BeTrue();

        simulation.Run(1.8).Record("n1").Phase.Should().Be(NodePhase.Down);
    }

    [Fact]
    public void Unanswered_EmptyServiceThatDoesNotUseTheNode_DoesNotKeepTheNodeRoutable()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation.Apply(new AddService(Cluster.Service("db", 5432) with { Nodes = new([new("db-*")]) })).IsOk.Should().BeTrue();

        simulation.Run(0.5).Check.Unanswered(["n1"]).Should().Equal("n1");

        simulation.Run(0.1).Record("n1").Phase.Should().Be(NodePhase.Down);
    }

    [Fact]
    public void Unanswered_LaterDownForSilence_ReturnsWithItsNextHeartbeat()
    {
        HealthSimulation simulation = GoneDown(new() { ChecksTimeoutMs = 5_000 });
        simulation.Run(1).Probe(isReached: true);
        simulation.Run(8.9).Record("n1").Phase.Should().Be(NodePhase.Routable);
        simulation["n1"].Silent = true;
        simulation.Run(5.5);
        simulation.Record("n1").Should().Match<NodeRecord>(n => n.Phase == NodePhase.Down && n.DownReason != DownReason.Unanswered);

        simulation.Check.Observe(simulation["n1"].Heartbeat(), simulation.Now);

        simulation.Run(0.1).Record("n1").Phase.Should().Be(NodePhase.Probing);
    }

    [Fact]
    public void Unanswered_CheckFailsAndPassesAgain_ReturnsAtOnce()
    {
        HealthSimulation simulation = GoneDown(new());

        simulation.Check.Observe(simulation["n1"].Heartbeat() with { Status = ServingStatus.NotServing }, simulation.Now);
        simulation.Check.Observe(simulation["n1"].Heartbeat(), simulation.Now);

        simulation.Run(0.1).Record("n1").Phase.Should().Be(NodePhase.Probing);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Unanswered_CheckNeverFails_ReturnsOnlyWhenAReplicaReachesIt(bool changesLeader)
    {
        HealthSimulation simulation = GoneDown(new());
        if (changesLeader)
            simulation.ChangeLeader();

        simulation.Run(100).Probe(isReached: false).Should().Be("n1");
        simulation.Record("n1").Phase.Should().Be(NodePhase.Down);
        simulation.Probe(isReached: true);

        simulation.Run(0.1).Record("n1").Should().Match<NodeRecord>(n => n.Phase == NodePhase.Routable && n.Fails == 1);
        simulation.Probe(isReached: true).Should().BeEmpty();
    }

    [Fact]
    public void Unanswered_EvidenceIsFromBeforeTheSecondCrash_StaysDown()
    {
        HealthSimulation simulation = GoneDown(new());
        NodeRecord afterFirstCrash = simulation.Record("n1");
        simulation.Check.Observe(simulation["n1"].Heartbeat() with { Status = ServingStatus.NotServing }, simulation.Now);
        simulation.Run(10).Check.Unanswered(["n1"]).Should().Equal("n1");

        simulation.Run(2).Check.Probed(afterFirstCrash, isReached: true);

        simulation.Run(10).Record("n1").Phase.Should().Be(NodePhase.Down);
    }

    [Theory]
    [InlineData(true, ServingStatus.Serving)]
    [InlineData(false, ServingStatus.NotServing)]
    public void Unanswered_NodeIsSilentOrReportsTheFailure_GetsNoProbes(bool isSilent, ServingStatus status)
    {
        HealthSimulation simulation = GoneDown(new());

        (simulation["n1"].Silent, simulation["n1"].Status) = (isSilent, status);

        simulation.Run(6).Probe(isReached: true).Should().BeEmpty();
    }

    [Fact]
    public void Unanswered_ProbesAreTurnedOffLater_ReturnsByItsHeartbeats()
    {
        HealthSimulation simulation = GoneDown(new());

        simulation.Apply(new ReplaceService(Cluster.Web with { Probes = false })).IsOk.Should().BeTrue();

        simulation.Run(4).Record("n1").Phase.Should().Be(NodePhase.Routable);
    }

    [Fact]
    public void Unanswered_NodeReportsAnotherPort_ReturnsThere()
    {
        HealthSimulation simulation = GoneDown(new());

        simulation["n1"].Port = 9000;

        simulation.Run(5).Record("n1").Should().Match<NodeRecord>(n => n.Phase == NodePhase.Routable && n.Port == 9000);
    }

    [Theory]
    [InlineData("db", "db", "db", NodePhase.Down)]
    [InlineData("db", "", "", NodePhase.Routable)]
    [InlineData("", "db", "", NodePhase.Down)]
    public void Unanswered_NodeHasASecondService_ReturnsIfThatRecovers(string before, string after, string onOthers, NodePhase phase)
    {
        HealthSimulation simulation = new HealthSimulation(null, Cluster.Web, Cluster.Service("db", 5432)).AddRoutable(2);
        simulation["n1"].NotServing = [.. before.Split(' ', StringSplitOptions.RemoveEmptyEntries)];
        simulation["n2"].NotServing = [.. onOthers.Split(' ', StringSplitOptions.RemoveEmptyEntries)];
        simulation.Run(1.5).Check.Unanswered(["n1"]).Should().Equal("n1");

        simulation.Run(2)["n1"].NotServing = [.. after.Split(' ', StringSplitOptions.RemoveEmptyEntries)];

        simulation.Run(10).Record("n1").Phase.Should().Be(phase);
    }

    [Fact]
    public void Unanswered_HeartbeatBeforeTheDecision_LeavesAllTheSame()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3).Run(0.5);

        simulation.Check.Unanswered(["n1"]);
        simulation.Check.Observe(simulation["n1"].Heartbeat(), simulation.Now);
        simulation.Run(0.1);

        simulation.Record("n1").Phase.Should().Be(NodePhase.Down);
    }

    /// <summary>A second process with the same name must not take the registration while the first one still sends heartbeats.</summary>
    [Fact]
    public void Unanswered_AnotherProcessClaimsTheName_TheFirstOneKeepsIt()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation.Add("n1#2", "10.0.0.9", instance: 2);
        simulation.Run(1.5);

        simulation.Check.Unanswered(["n1"]);
        simulation.Run(10);

        simulation.Record("n1").Instance.Should().Be(1);
    }

    [Fact]
    public void Unanswered_NoHeartbeatEither_FailsOnce()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3).Run(0.5);
        simulation["n1"].Silent = true;

        simulation.Check.Unanswered(["n1"]);
        simulation.Run(30);

        simulation.Record("n1").Should().Match<NodeRecord>(n => n.Phase == NodePhase.Down && n.Fails == 1);
    }

    [Fact]
    public void Unanswered_LastNodeOfAService_Stays()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2).Run(0.5);

        simulation.Check.Unanswered(["n1", "n2", "unknown"]).Should().Equal("n1");
        simulation.Run(0.1);

        simulation.Record("n2").Should().Match<NodeRecord>(n => n.Phase == NodePhase.Routable && !n.IsSuspect);
    }

    [Fact]
    public void Unanswered_MoreThanTheShareAtOnce_StayAsSuspects()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(5).Run(0.5);

        simulation.Check.Unanswered(["n1", "n2", "n3"]);
        simulation.Run(0.1);

        simulation.State.Nodes.Values.Count(n => n.Phase == NodePhase.Down).Should().Be(2);
        simulation.State.Tally.Suspect.Should().Be(1);
    }

    [Theory]
    [InlineData(true, "n3 n4 n5")]
    [InlineData(false, "n5")]
    public void Unanswered_GuardKeepsNodesWhoseHeartbeatsContinue_ProbesDecide(bool isReached, string ring)
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(5).Run(0.5);
        simulation.Check.Unanswered(["n1", "n2", "n3", "n4"]);
        simulation["n1"].Silent = simulation["n2"].Silent = true;

        simulation.Run(20).State.Tally.Suspect.Should().Be(2);
        simulation.Probe(isReached).Should().Be("n3 n4");

        (string.Join(' ', simulation.Run(5).Ring("web")), simulation.State.Tally.Suspect).Should().Be((ring, 0));
        simulation.Proposed.OfType<NodeUnreachable>().Should().HaveCount(ring == "n5" ? 2 : 0);
    }

    [Fact]
    public void Unanswered_LeaderChanges_SuspectsStillWaitForAConnection()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(5).Run(0.5);
        simulation.Check.Unanswered(["n1", "n2", "n3", "n4"]);

        simulation.Run(2).RestartAll(without: TimeSpan.Zero);

        simulation.Run(20).State.Tally.Suspect.Should().Be(2);
        simulation.Probe(isReached: true);
        simulation.Run(5).ChangeLeader();
        simulation.Run(5).Ring("web").Should().Equal("n1", "n2", "n3", "n4", "n5");
        simulation.State.Tally.Suspect.Should().Be(0);
    }

    [Fact]
    public void Unanswered_HeartbeatFollowsTheDrainOfASuspect_TheNodeLeaves()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(5).Run(0.5);
        simulation.Check.Unanswered(["n1", "n2", "n3", "n4"]);
        simulation.Run(2).Apply(new DrainNode("n4", Force: false)).IsOk.Should().BeTrue();

        simulation.Check.NoteChanges(simulation.State, simulation.Now);
        simulation.Check.Observe(simulation["n4"].Heartbeat(), simulation.Now);

        simulation.Run(10).Record("n4").Should().Match<NodeRecord>(n => n.DownReason == DownReason.Unanswered && n.Fails == 1);
    }

    [Fact]
    public void Unanswered_SuspectReportsTheFailureLater_LeavesWithoutProbes()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(5).Run(0.5);
        simulation.Check.Unanswered(["n1", "n2", "n3", "n4"]);

        simulation.Run(10)["n3"].Status = ServingStatus.NotServing;

        simulation.Run(1).Record("n3").Should().Match<NodeRecord>(n => n.DownReason == DownReason.NotServing && n.Fails == 1);
    }

    [Fact]
    public void Unanswered_OperatorDrainsTheNode_StillWaitsForAConnection()
    {
        HealthSimulation simulation = GoneDown(new());

        simulation.Apply(new DrainNode("n1", Force: false)).IsOk.Should().BeTrue();
        simulation.Apply(new SetNodeWeight("n1", 0, Force: false)).IsOk.Should().BeTrue();

        simulation.Run(10).Record("n1").Phase.Should().Be(NodePhase.Down);
    }

    [Fact]
    public void Unanswered_StaticNode_IsLeftToItsChecks()
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 3);
        nodes.Simulation.Check.Unanswered(["n1"]).Should().Equal("n1");

        nodes.Run(0.3);

        nodes.Simulation.Record("n1").Phase.Should().Be(NodePhase.Down);
        nodes.Simulation.Probe(isReached: true).Should().BeEmpty();
    }

    [Theory]
    [InlineData(5, "n1")]
    [InlineData(1, "")]
    public void Probe_UnansweredNodeSendsHeartbeats_IsTriedUnlessItIsBlacklisted(int limit, string probed)
    {
        HealthSimulation simulation = new HealthSimulation(new NodeHealthSettings { BlackListAfterFails = limit }).AddRoutable(3);

        simulation.Check.Unanswered(["n1"]).Should().Equal("n1");

        simulation.Run(3).Probe(isReached: true).Should().Be(probed);
    }

    [Fact]
    public void Probe_NodeWasRemovedMeanwhile_HasNoEffect()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        NodeRecord probed = simulation.Record("n1");
        simulation["n1"].Silent = true;
        simulation.Apply(new RemoveNode("n1", Force: true));
        simulation.Run(1).Proposed.Clear();

        simulation.Check.Probed(probed, isReached: false);
        simulation.Check.ProbedPorts(probed, ["web"], NodeReach.Unreachable, simulation.Now);

        simulation.Run(1).Proposed.Should().BeEmpty();
    }

    [Theory]
    [InlineData(StateVersions.RefusingNodes, 6, true, 0)]
    [InlineData(StateVersions.RefusingNodes, 6, false, 1)]
    [InlineData(StateVersions.RefusingNodes, 0.5, true, 1)]
    [InlineData(StateVersions.RefusingNodes - 1, 6, true, 1)]
    public void Unanswered_RefusesAfterItHasWorkedForAWhile_IsNoFailure(uint version, double seconds, bool hasRefused, int fails)
    {
        HealthSimulation simulation = new HealthSimulation(version).AddRoutable(3).Run(seconds);

        simulation.Check.Unanswered(["n1"], hasRefused);
        simulation.Run(0.1);

        simulation.Record("n1").Should().Match<NodeRecord>(n => n.DownReason == DownReason.Unanswered && n.Fails == fails);
    }

    [Fact]
    public void Unanswered_AllServersRestartInTurnManyTimes_NoneIsBlacklisted()
    {
        HealthSimulation simulation = new HealthSimulation(StateVersions.RefusingNodes).AddRoutable(3).Run(6);

        foreach (string node in Enumerable.Range(0, 18).Select(turn => $"n{(turn % 3) + 1}"))
        {
            simulation.Check.Unanswered([node], haveRefused: true).Should().Equal(node);
            simulation.Run(0.1).State.Tally.InRing.Should().Be(2);
            simulation.Run(1).Probe(isReached: true);
            simulation.Run(3).State.Tally.InRing.Should().Be(3);
        }

        simulation.State.Nodes.Values.Should().OnlyContain(node => node.Fails == 0);
    }

    [Fact]
    public void Unanswered_NextServerRefusesBeforeTheFirstIsBack_TheGuardsKeepIt()
    {
        HealthSimulation simulation = new HealthSimulation(StateVersions.RefusingNodes).AddRoutable(3).Run(6);

        simulation.Check.Unanswered(["n1", "n2"], haveRefused: true);
        simulation.Run(0.1);

        simulation.State.Nodes.Values.Select(node => (node.InRing, node.IsSuspect, node.Fails))
            .Should().BeEquivalentTo([(false, false, 0), (true, true, 0), (true, false, 0)]);
    }

    [Theory]
    [InlineData(ForwardingMode.L2, 9000, true, NodePhase.Down)]
    [InlineData(ForwardingMode.L2, 9000, false, NodePhase.Routable)]
    [InlineData(ForwardingMode.L2, 0, true, NodePhase.Routable)]
    [InlineData(ForwardingMode.L4, 9000, true, NodePhase.Routable)]
    public void Unanswered_StaticNodeRefusesWhereNoCheckSeesIt_ReturnsOnlyWhenAReplicaReachesIt(
        ForwardingMode mode, ushort checkPort, bool hasRefused, NodePhase expected)
    {
        CheckedNodes nodes = new(
            ClusterState.StateVersionMax, nodes: 3,
            Cluster.Service("web", 80, "192.0.2.1") with { Forwarding = mode, HealthCheck = new() { Port = checkPort } });
        nodes.Simulation.Check.Unanswered(["n1"], hasRefused).Should().Equal("n1");

        nodes.Run(10);
        nodes.Simulation.Record("n1").Phase.Should().Be(expected);

        nodes.Simulation.Probe(isReached: true);
        nodes.Run(4);
        nodes.Simulation.Record("n1").Phase.Should().Be(NodePhase.Routable);
    }

    private static HealthSimulation GoneDown(NodeHealthSettings health)
    {
        HealthSimulation simulation = new HealthSimulation(health).AddRoutable(3);
        simulation.Run(0.5);
        simulation.Check.Unanswered(["n1"]).Should().Equal("n1");
        simulation.Run(0.1);
        simulation.Check.NoteChanges(simulation.State, simulation.Now);
        return simulation;
    }
}
