using System.Net;
using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Health;

public sealed class NodeHealthEvaluatorTests
{
    [Fact]
    public void Decide_NewNode_RegistersProbesAndRoutesAfterThreePasses()
    {
        HealthSimulation simulation = new();
        simulation.Add("n1", "10.0.0.1");

        simulation.Run(0.1);
        simulation.Record("n1").Phase.Should().Be(NodePhase.Probing);
        simulation.Run(1.8);
        simulation.Record("n1").Phase.Should().Be(NodePhase.Probing, "two heartbeats are not three");
        simulation.Run(0.3);

        simulation.Record("n1").Phase.Should().Be(NodePhase.Routable);
        simulation.Proposed.Should().HaveCount(2);
    }

    [Fact]
    public void Decide_SteadyNodes_ProposesNothing()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(5);
        simulation.Proposed.Clear();

        simulation.Run(600);

        simulation.Proposed.Should().BeEmpty("nothing per heartbeat goes through the log");
    }

    [Fact]
    public void Decide_AddressWithAZone_IsRegisteredOnce()
    {
        HealthSimulation simulation = new();
        simulation.Add("n1", "fd00::5%2");

        simulation.Run(10);

        simulation.Record("n1").Phase.Should().Be(NodePhase.Routable);
        simulation.Proposed.Should().HaveCount(2, "the log keeps no zone, and the node has not moved");
    }

    [Fact]
    public void Observe_HeartbeatsTooOften_CountOnePassAnInterval()
    {
        HealthSimulation simulation = new();
        SimulatedNode hasty = simulation.Add("n1", "10.0.0.1");

        for (int i = 0; i < 12; i++)
        {
            hasty.NextAt = simulation.Now;
            simulation.Run(0.1);
        }

        simulation.Record("n1").Phase.Should().Be(NodePhase.Probing, "twelve heartbeats came within one interval and a bit");
        simulation.Check.Passes("n1").Should().BeLessThan(3);
    }

    [Fact]
    public void Decide_Silence_TakesTheNodeOutOnceWithinTheTimeout()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation["n2"].Silent = true;

        TimeSpan took = simulation.Until(() => simulation.Record("n2").Phase == NodePhase.Down, atMost: 6);

        took.Should().BeGreaterThan(TimeSpan.FromSeconds(3.9)).And.BeLessThanOrEqualTo(TimeSpan.FromSeconds(5.2));
        simulation.Run(10);
        simulation.ProposedFor("n2").OfType<NodeDown>().Should().ContainSingle();
        simulation.Record("n2").Fails.Should().Be(1);
    }

    [Fact]
    public void Decide_TimeoutGetsShorter_KeepsTheOldOneUntilEveryNodeHasHeardOfIt()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(10);
        for (int i = 1; i <= 10; i++)
            simulation[$"n{i}"].NextAt = simulation.Now + TimeSpan.FromSeconds(0.1 * i);
        simulation.Run(1.5);
        simulation.Proposed.Clear();

        simulation.ChangeSettings(new NodeHealthSettings { ChecksTimeoutMs = 500 });
        simulation.Run(5);

        simulation.Proposed.Should().BeEmpty("each node was heard when it was due");
        simulation["n2"].Silent = true;
        simulation.Until(() => simulation.Record("n2").Phase == NodePhase.Down, atMost: 0.7);
    }

    [Fact]
    public void Decide_NodeGoesWhileTheTimeoutGetsShorter_IsOutOnceTheOthersHaveHeardOfIt()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation["n2"].Silent = true;
        simulation.ChangeSettings(new NodeHealthSettings { ChecksTimeoutMs = 500 });

        simulation.Until(() => simulation.Record("n2").Phase == NodePhase.Down, atMost: 2.2)
            .Should().BeGreaterThan(TimeSpan.FromSeconds(1.9));
    }

    [Fact]
    public void Decide_ProposalInFlight_IsNotRepeatedBeforeItSeemsLost()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation.Losing = c => c is NodeDown;
        simulation["n2"].Silent = true;

        simulation.Until(() => simulation.ProposedFor("n2").OfType<NodeDown>().Any(), atMost: 5.1);
        simulation.Run(0.8);
        simulation.ProposedFor("n2").OfType<NodeDown>().Should().ContainSingle("it may still be on its way");
        simulation.Losing = _ => false;
        simulation.Run(0.5);

        simulation.ProposedFor("n2").OfType<NodeDown>().Should().HaveCount(2);
        simulation.Record("n2").Phase.Should().Be(NodePhase.Down);
    }

    [Fact]
    public void Decide_HeartbeatsWhileAProposalIsInFlight_DoNotRepeatIt()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation.Losing = c => c is NodeFailureConfirmed;
        simulation["n2"].Status = ServingStatus.NotServing;

        for (int i = 0; i < 9; i++)
        {
            simulation["n2"].NextAt = simulation.Now;
            simulation.Run(0.1);
        }

        simulation.ProposedFor("n2").OfType<NodeFailureConfirmed>().Should().ContainSingle();
    }

    [Fact]
    public void Lost_Decision_IsProposedAgainAtOnce()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation.Losing = c => c is NodeDown;
        simulation["n2"].Silent = true;
        simulation.Until(() => simulation.ProposedFor("n2").OfType<NodeDown>().Any(), atMost: 6);
        simulation.Losing = _ => false;

        simulation.Check.Lost(simulation.ProposedFor("n2"));
        simulation.Run(0.1);

        simulation.Record("n2").Phase.Should().Be(NodePhase.Down);
    }

    [Fact]
    public void Apply_DecisionProposedTwice_TakesEffectOnce()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        NodeDown down = new("n2", simulation.Record("n2").LastChange, DownReason.Timeout);
        simulation.Apply(down).IsOk.Should().BeTrue();
        simulation.Run(5);
        simulation.Record("n2").Phase.Should().Be(NodePhase.Routable, "it kept on sending heartbeats");

        simulation.Apply(down).Outcome.Should().Be(CommandOutcome.PreconditionFailed);

        simulation.Record("n2").Phase.Should().Be(NodePhase.Routable);
    }

    [Fact]
    public void Decide_NotServing_TakesTheNodeOutAtOnceAndProbesItAgainAfter()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation["n2"].Status = ServingStatus.NotServing;

        simulation.Until(() => simulation.Record("n2").Phase == NodePhase.Down, atMost: 1.1);
        simulation.Record("n2").Should().Match<NodeRecord>(n => n.DownReason == DownReason.NotServing && n.Fails == 1);
        simulation.Run(20);
        simulation.Record("n2").Fails.Should().Be(1, "it is one fail however long it lasts");
        simulation["n2"].Status = ServingStatus.Serving;

        simulation.Until(() => simulation.Record("n2").Phase == NodePhase.Routable, atMost: 4)
            .Should().BeGreaterThan(TimeSpan.FromSeconds(1.9), "it has to pass its checks again");
    }

    [Fact]
    public void Decide_Leaving_TakesTheNodeOutAtOnceWithoutAFail()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation["n2"].Status = ServingStatus.Leaving;
        simulation.Until(() => simulation.Record("n2").Phase == NodePhase.Down, atMost: 1.1);
        simulation["n2"].Silent = true;

        simulation.Run(20);

        simulation.Record("n2").Should().Match<NodeRecord>(n => n.DownReason == DownReason.Leaving && n.Fails == 0);
    }

    [Fact]
    public void Decide_MostNodesFallSilentAtOnce_KeepsTheRestAsSuspect()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(10);
        for (int i = 1; i <= 10; i++)
            simulation[$"n{i}"].Silent = true;

        simulation.Run(120);

        simulation.State.Tally.Should().Match<NodeTally>(t => t.Routable == 5 && t.Suspect == 5 && t.Down == 5);
        simulation.Proposed.Count(c => c is NodeSpared).Should().Be(10, "what is held back is not proposed over and over");
        simulation.Proposed.Count(c => c is NodeDown).Should().Be(5, "the spared nodes are dead");
        simulation["n10"].Silent = false;
        simulation.Until(() => !simulation.Record("n10").IsSuspect, atMost: 1.2);
    }

    [Fact]
    public void Decide_SixOfTenDie_AreAllOutWithinTwoTimeouts()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(10);
        for (int i = 1; i <= 6; i++)
            simulation[$"n{i}"].Silent = true;

        simulation.Until(() => simulation.State.Tally.Down == 6, atMost: 11);

        simulation.State.Tally.Should().Match<NodeTally>(t => t.Routable == 4 && t.Suspect == 0);
    }

    [Fact]
    public void Decide_WeightChange_IsLoggedOnceAndLeavesTheNodeRoutable()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation.Proposed.Clear();
        simulation["n1"].Weight = 7;

        simulation.Run(5);

        simulation.Proposed.Should().ContainSingle().Which.Should().BeOfType<NodeRegister>();
        simulation.Record("n1").Should().Match<NodeRecord>(n => n.Weight == 7 && n.Phase == NodePhase.Routable);
    }

    [Fact]
    public void Decide_NodeLimitsItsConnections_IsLoggedOnce()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation.Proposed.Clear();
        simulation["n1"].MaxConnections = 500;

        simulation.Run(5);

        simulation.Proposed.Should().ContainSingle();
        simulation.Record("n1").Should().Match<NodeRecord>(n => n.MaxConnections == 500 && n.Phase == NodePhase.Routable);
    }

    [Fact]
    public void Decide_OneServiceChecksBad_LeavesThatRingAtOnceAndReturnsAfterItsPasses()
    {
        HealthSimulation simulation = new HealthSimulation(null, Cluster.Service("a", 1), Cluster.Service("b", 2)).AddRoutable(2);
        simulation["n1"].NotServing = ["b"];
        simulation.Run(1.1);
        simulation.State.Services["a"].Input.Nodes.Should().Be(2);
        simulation.State.Services["b"].Input.Nodes.Should().Be(1);

        simulation["n1"].NotServing = [];
        simulation.Run(1.8);
        simulation.State.Services["b"].Input.Nodes.Should().Be(1, "it has to pass its checks again");
        simulation.Run(2);

        simulation.State.Services["b"].Input.Nodes.Should().Be(2);
        simulation.Record("n1").Fails.Should().Be(0);
    }

    [Fact]
    public void Decide_NodeAsksForADrain_GetsNoConnectionsUntilItsCheckPasses()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        (simulation["n1"].NotServing, simulation["n1"].Draining) = (["web"], ["web"]);
        simulation.Run(1.1);
        simulation.Record("n1").Should()
            .Match<NodeRecord>(n => n.State == NodeState.Draining && n.Phase == NodePhase.Routable && n.Fails == 0);
        simulation.State.Services["web"].Input.Nodes.Should().Be(1);

        (simulation["n1"].NotServing, simulation["n1"].Draining) = ([], []);
        simulation.Run(4);

        simulation.Record("n1").State.Should().Be(NodeState.Routable);
        simulation.State.Services["web"].Input.Nodes.Should().Be(2);
    }

    [Fact]
    public void Decide_FirstHeartbeatNotServing_RegistersAsDownWithoutAFail()
    {
        HealthSimulation simulation = new();
        simulation.Add("n1", "10.0.0.1").Status = ServingStatus.NotServing;

        simulation.Run(10);
        simulation.Record("n1").Should().Match<NodeRecord>(n => n.Phase == NodePhase.Down && n.Fails == 0);
        simulation["n1"].Status = ServingStatus.Serving;
        simulation.Run(4);

        simulation.Record("n1").Phase.Should().Be(NodePhase.Routable);
    }

    [Theory]
    [InlineData("drain")]
    [InlineData("weight")]
    [InlineData("request")]
    public void Decide_DrainedNodeStopsServing_GoesDownAsDrained(string how)
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        if (how == "request")
            simulation["n1"].Draining = simulation["n1"].NotServing = ["web"];
        else
            simulation.Apply(how == "drain" ? new DrainNode("n1", Force: false) : new SetNodeWeight("n1", 0, Force: false));

        simulation.Run(1)["n1"].Status = ServingStatus.NotServing;

        simulation.Run(1).Record("n1").DownReason.Should().Be(DownReason.Drained);
    }

    [Fact]
    public void Decide_SteadyNodeChangesItsDescription_FollowsWithTheNextHeartbeat()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(1);
        SimulatedNode node = simulation["n1"];
        Action[] changes =
        [
            () => node.Weight = 7, () => node.MaxConnections = 5, () => node.Services = ["web"], () => node.Port = 81,
            () => node.NotServing = ["web"], () => node.Draining = ["web"],
        ];

        foreach (Action change in changes)
        {
            simulation.Run(6.3).Proposed.Clear();
            change();
            node.NextAt = simulation.Now;
            simulation.Run(0.1).Proposed.Should().ContainSingle();
        }
    }

    [Fact]
    public void Decide_DownNodeReturnsAtAnotherPort_IsNeverProbedAtTheFormerOne()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation["n1"].Silent = true;
        simulation.Run(6).Proposed.Clear();

        (simulation["n1"].Silent, simulation["n1"].Port) = (false, 81);

        simulation.Run(4).Proposed.Select(command => command.Kind).Should().Equal(CommandKind.NodeRegister, CommandKind.NodeRoutable);
    }

    [Fact]
    public void Decide_BeforeTheBootstrap_ProposesNothing()
    {
        NodeHealthEvaluator leader = new();
        leader.Observe(new SimulatedNode("n1", 1, IPAddress.Loopback).Heartbeat(), TimeSpan.Zero);

        leader.Decide(ClusterState.Empty, default, TimeSpan.Zero).Should().BeEmpty();
    }

    [Fact]
    public void Lost_ResultsOfChecks_AreProposedAgainAtOnce()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(1);
        simulation.Losing = command => command is ServiceChecked;
        simulation.Apply(new AddService(Cluster.Shared("db", 5432)));
        simulation.Run(0.5).Proposed.OfType<ServiceChecked>().Should().ContainSingle();

        simulation.Check.Lost(simulation.Proposed.OfType<ServiceChecked>());

        simulation.Run(0.1).Proposed.OfType<ServiceChecked>().Should().HaveCount(2);
    }

    [Fact]
    public void Decide_RemovedNodeRegistersAgain_IsNotTimedOutByItsFormerDeadline()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        simulation["n1"].Silent = true;
        simulation.Apply(new RemoveNode("n1", Force: true)).IsOk.Should().BeTrue();

        simulation.Run(0.2)["n1"].Silent = false;

        simulation.Run(30).Ring("web").Should().Equal("n1", "n2");
        simulation.Proposed.OfType<NodeDown>().Should().BeEmpty();
    }

    [Fact]
    public void Decide_BlacklistedNodeGetsAnotherAddress_KeepsItsRecordUpToDate()
    {
        HealthSimulation simulation = new HealthSimulation(new NodeHealthSettings { BlackListAfterFails = 1 }).AddRoutable(2);
        simulation["n1"].Status = ServingStatus.NotServing;
        simulation.Run(2).Record("n1").Phase.Should().Be(NodePhase.Blacklisted);

        (simulation["n1"].Status, simulation["n1"].Address) = (ServingStatus.Serving, IPAddress.Parse("10.0.0.77"));

        NodeRecord node = simulation.Run(2).Record("n1");
        (node.Phase, node.Place!.Address).Should().Be((NodePhase.Blacklisted, simulation["n1"].Address));
    }

    [Fact]
    public void Decide_UnknownNodeSaysFarewell_IsNotRegistered()
    {
        HealthSimulation simulation = new();

        simulation.Add("n1", "10.0.0.1").Status = ServingStatus.Leaving;

        simulation.Run(3).State.Nodes.Should().BeEmpty();
    }

    [Fact]
    public void Decide_NodeFailsAServiceThatDoesNotExist_StaysInTheOthers()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(1);

        simulation["n1"].NotServing = ["gone"];

        simulation.Run(10).Ring("web").Should().Equal("n1");
    }

    [Fact]
    public void Answer_NodeThatTheLeaderDoesNotKnow_IsProbingWithoutDetails()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(1);
        NodeHealthEvaluator check = simulation.Check;
        simulation.Add("new", "10.0.0.9");
        simulation.Add("n1#restarted", "10.0.0.1", instance: 2);

        simulation.Answer("new").Should().Be(new HeartbeatAnswer(AnsweredState.Probing, 0, 0, 0, ""));
        simulation.Answer("n1#restarted").Reason.Should().BeEmpty();
        (check.HeardVia("new"), check.CheckFailure("new"), check.MayBeOtherRole("new"), check.Passes("new"))
            .Should().Be((null, "", null, 0));
    }

    [Fact]
    public void Observe_FailedCheck_KeepsItsDetailsForDisplay()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(1);
        NodeHealthEvaluator check = simulation.Check;

        check.Observe(simulation["n1"].Heartbeat() with { Detail = "standby", MayBeOtherRole = true }, simulation.Now, via: "lb-2");

        (check.HeardVia("n1"), check.CheckFailure("n1"), check.MayBeOtherRole("n1")).Should().Be(("lb-2", "standby", true));
    }

    [Fact]
    public void Observe_TooManyNames_RefusesOnlyFurtherOnes()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(1);
        Heartbeat heartbeat = simulation["n1"].Heartbeat();

        for (int n = 2; n <= 2 * ForwardingTable.NodesMax; n++)
            simulation.Check.Observe(heartbeat with { Node = $"n{n}" }, simulation.Now);
        simulation.Check.Observe(heartbeat with { Node = "further" }, simulation.Now);

        simulation.Check.Verdict("further", 1, simulation.Now).Refusal.Should().EndWith("node names, which is the maximum");
        simulation.Answer("n1").State.Should().Be(AnsweredState.Routable);
    }
}
