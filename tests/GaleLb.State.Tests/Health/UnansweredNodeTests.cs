using GaleLb.State.Health;
using GaleLb.State.Nodes;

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
        simulation.Run(1.5);
        simulation.Record("n1").Phase.Should().Be(NodePhase.Probing, "its earlier passes do not count");
        simulation.Run(3);
        simulation.Record("n1").Phase.Should().Be(NodePhase.Routable);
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
}
