using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Health;

/// <summary>Tests how a new leader continues decisions that the previous one had not completed.</summary>
public sealed class NewLeaderTests
{
    private static readonly NodeHealthSettings Quick = new() { BlackListAfterFails = 2, BlackListExpiryMs = 20_000 };

    [Fact]
    public void BecomeLeader_DuringProbing_RestartsPasses()
    {
        HealthSimulation simulation = new();
        simulation.Add("n1", "10.0.0.1");
        simulation.Run(1.9);
        simulation.ChangeLeader();

        simulation.Run(1.9);

        simulation.Record("n1").Phase.Should().Be(NodePhase.Probing, "the two passes of the old leader are forgotten");
        simulation.Run(1.2);
        simulation.Record("n1").Phase.Should().Be(NodePhase.Routable);
    }

    [Fact]
    public void BecomeLeader_AfterALongPause_GrantsEveryNodeAFullTimeout()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation.ChangeLeader(without: TimeSpan.FromMinutes(10));
        simulation["n2"].Silent = true;
        simulation["n1"].NextAt = simulation.Now + TimeSpan.FromSeconds(4.5);

        simulation.Run(4.9);

        simulation.State.Tally.Routable.Should().Be(3, "nobody is removed for what the old leader heard");
        simulation.Run(0.5);
        simulation.Record("n2").Phase.Should().Be(NodePhase.Down);
        simulation.Record("n1").Phase.Should().Be(NodePhase.Routable);
    }

    [Theory]
    [InlineData(true, 2.6)]
    [InlineData(false, 5.1)]
    public void ConsiderAges_WhenAllAnswered_ShortensTheGrace(bool complete, double seconds)
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation["n2"].Silent = true;
        simulation.ChangeLeader();
        simulation.Check.ConsiderAges(
            [new("n2", 1, TimeSpan.FromSeconds(9)), new("n2", 1, TimeSpan.FromSeconds(3))], complete, simulation.Now);

        simulation.Until(() => simulation.Record("n2").Phase == NodePhase.Down, atMost: seconds + 0.2)
            .Should().BeGreaterThan(TimeSpan.FromSeconds(seconds - 0.3));
    }

    /// <summary>A follower that was cut off still has the heartbeats that it could not deliver.</summary>
    [Theory]
    [InlineData(ServingStatus.Serving, NodePhase.Down)]
    [InlineData(ServingStatus.NotServing, NodePhase.Routable)]
    public void Observe_HeartbeatFromLongBeforeTheElection_ChangesNothing(ServingStatus old, NodePhase phase)
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation["n2"].Silent = phase == NodePhase.Down;
        simulation.Run(6)["n2"].Silent = true;
        simulation.ChangeLeader();
        simulation.Proposed.Clear();

        simulation.Check.Observe(simulation["n2"].Heartbeat() with { Status = old }, simulation.Now - TimeSpan.FromSeconds(5));
        simulation.Run(2);

        simulation.ProposedFor("n2").Should().BeEmpty();
        simulation.Record("n2").Phase.Should().Be(phase);
    }

    [Theory]
    [InlineData(ServingStatus.NotServing, 4.9)]
    [InlineData(ServingStatus.Leaving, 60)]
    public void Observe_RecentFailureOrFarewellFromBeforeTheElection_TakesTheNodeDown(ServingStatus status, double age)
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation["n2"].Silent = true;
        simulation.ChangeLeader();

        simulation.Check.Observe(simulation["n2"].Heartbeat() with { Status = status }, simulation.Now - TimeSpan.FromSeconds(age));

        simulation.Run(1).Record("n2").Phase.Should().Be(NodePhase.Down);
    }

    [Fact]
    public void BecomeLeader_DuringABlacklisting_EndsItByLogTime()
    {
        HealthSimulation simulation = new HealthSimulation(Quick).AddRoutable(3);
        simulation.Apply(new BanNode("n2", 10_000, "test", Force: false));
        simulation.Run(5);

        // The replicated time did not advance without a leader.
        simulation.ChangeLeader(without: TimeSpan.FromMinutes(5));
        simulation.Run(4.5);
        simulation.Record("n2").Phase.Should().Be(NodePhase.Blacklisted);

        simulation.Until(() => simulation.Record("n2").Phase != NodePhase.Blacklisted, atMost: 5.6);
    }

    [Fact]
    public void BecomeLeader_ExpiryIsProposedByBothLeaders_TakesEffectOnce()
    {
        HealthSimulation simulation = new HealthSimulation(Quick).AddRoutable(3);
        simulation.Apply(new BanNode("n2", 5_000, "test", Force: false));
        simulation.Losing = c => c is BlacklistExpired;
        simulation.Until(() => simulation.Proposed.OfType<BlacklistExpired>().Any(), atMost: 5.2);
        BlacklistExpired first = simulation.Proposed.OfType<BlacklistExpired>().Single();
        simulation.Losing = _ => false;

        simulation.ChangeLeader();
        // The new leader does not know when the entry was proposed, and uses the replicated time of the last entry.
        simulation.Until(() => simulation.Record("n2").Phase == NodePhase.Probing, atMost: 5.2);
        simulation.Apply(new BanNode("n2", 60_000, "again", Force: false));
        simulation.Apply(first).IsOk.Should().BeFalse("it was about the ban before");

        simulation.Record("n2").Phase.Should().Be(NodePhase.Blacklisted);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void BecomeLeader_AfterARestartOfAllReplicas_KeepsTheStateAndEjectsNobody(bool othersAnswer)
    {
        HealthSimulation simulation = new HealthSimulation(Quick).AddRoutable(20);
        simulation.Apply(new BanNode("n3", 60_000, "test", Force: false));
        simulation["n4"].Status = ServingStatus.NotServing;
        simulation.Run(1.1);
        simulation["n4"].Status = ServingStatus.Serving;
        simulation.Run(4);
        string table = ForwardingTableBuilder.Derive(simulation.State).Digest;
        simulation.Proposed.Clear();

        simulation.RestartAll(without: TimeSpan.FromMinutes(3));
        // The other replicas have also lost their volatile data. They answer but know no nodes.
        simulation.Check.ConsiderAges([], complete: othersAnswer, simulation.Now);
        for (int i = 1; i <= 20; i++)
            simulation[$"n{i}"].NextAt = simulation.Now + TimeSpan.FromSeconds(0.24 * i);
        simulation.Run(8);

        simulation.Proposed.Should().BeEmpty("every node was heard again within checks_timeout");
        ForwardingTableBuilder.Derive(simulation.State).Digest.Should().Be(table);
        simulation.Record("n4").Fails.Should().Be(1);
        simulation.Answer("n3").BlacklistedMsLeft.Should().BeInRange(46_000, 48_000, "log time stood still meanwhile");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void BecomeLeader_NodeIsDown_CountsItsEarlierTimeOnlyIfItWasSilent(bool wasSilent)
    {
        HealthSimulation simulation = new HealthSimulation(new NodeHealthSettings { ForgetAfterMs = 20_000 }).AddRoutable(2);
        (simulation["n1"].Silent, simulation["n1"].Status) = (wasSilent, ServingStatus.NotServing);
        simulation.Run(18)["n1"].Silent = true;
        simulation.Apply(new UndrainNode("n2")); // Any entry stores the replicated time.

        simulation.ChangeLeader();

        simulation.Run(10).State.Nodes.ContainsKey("n1").Should().Be(!wasSilent);
        simulation.Run(16).State.Nodes.Keys.Should().Equal("n2");
    }

    [Fact]
    public void BecomeLeader_ProbingNodeIsNeverHeard_IsDownWithoutAFailure()
    {
        HealthSimulation simulation = new();
        simulation.Add("n1", "10.0.0.1");
        simulation.Run(0.5)["n1"].Silent = true;

        simulation.ChangeLeader();

        NodeRecord node = simulation.Run(6).Record("n1");
        (node.DownReason, node.Fails).Should().Be((DownReason.Silent, 0));
    }

    [Fact]
    public void ConsiderAges_NodeWasHeardLately_KeepsTheRestOfItsTimeout()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation["n2"].Silent = true;
        simulation.ChangeLeader();

        simulation.Check.ConsiderAges([new("n2", 1, TimeSpan.FromSeconds(1))], complete: true, simulation.Now);

        simulation.Run(3.8).Record("n2").Phase.Should().Be(NodePhase.Routable);
        simulation.Run(0.5).Record("n2").Phase.Should().Be(NodePhase.Down);
    }
}
