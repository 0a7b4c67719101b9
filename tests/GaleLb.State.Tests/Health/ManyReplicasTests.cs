using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;

namespace GaleLb.State.Tests.Health;

/// <summary>
/// Tests nodes that send heartbeats to different replicas. The evaluator then gets heartbeats late, twice and in the wrong order.
/// </summary>
public sealed class ManyReplicasTests
{
    private static readonly TimeSpan Batch = TimeSpan.FromMilliseconds(50);

    [Fact]
    public void Observe_NewNodeThroughAllReplicasAtOnce_RegistersOnceAndCountsOnePassAnInterval()
    {
        HealthSimulation simulation = new();
        SimulatedNode node = simulation.Add("n1", "10.0.0.1");
        node.Silent = true;

        for (int beat = 0; beat < 2; beat++)
        {
            foreach (TimeSpan age in new[] { 2 * Batch, Batch, TimeSpan.Zero })
                simulation.Check.Observe(node.Heartbeat(), simulation.Now - age);
            simulation.Run(1);
        }

        simulation.ProposedFor("n1").Should().ContainSingle().Which.Should().BeOfType<NodeRegister>();
        simulation.Check.Passes("n1").Should().Be(2, "six times it was heard, in two intervals");
    }

    [Fact]
    public void Observe_TwoNewProcessesOfOneNameAtOnce_OneRegistersAndTheOtherIsNotified()
    {
        HealthSimulation simulation = new();
        simulation.Add("n1", "10.0.0.1");
        simulation.Add("n1#twin", "10.0.0.2", instance: 2);

        simulation.Run(10);

        simulation.ProposedFor("n1").OfType<NodeRegister>().Should().ContainSingle();
        simulation.Record("n1").Should().Match<NodeRecord>(n => n.Instance == 1 && n.Phase == NodePhase.Routable);
        simulation.Answer("n1#twin").State.Should().Be(AnsweredState.Refused);
        simulation.Answer("n1#twin").Reason.Should().Contain("10.0.0.1");
    }

    [Fact]
    public void Observe_ReplicaChangedWhileProbing_KeepsThePassesMade()
    {
        HealthSimulation simulation = new();
        SimulatedNode node = simulation.Add("n1", "10.0.0.1");
        node.Silent = true;
        simulation.Check.Observe(node.Heartbeat(), simulation.Now);
        simulation.Run(1);
        simulation.Check.Observe(node.Heartbeat(), simulation.Now);
        simulation.Run(1);
        simulation.Record("n1").Phase.Should().Be(NodePhase.Probing);

        // The third heartbeat is sent to a follower, which forwards it with the next batch.
        simulation.Check.Observe(node.Heartbeat(), simulation.Now);
        simulation.Run(0.2);

        simulation.Record("n1").Phase.Should().Be(NodePhase.Routable);
    }

    [Fact]
    public void Observe_BatchOfTheFormerReplicaComesLate_TakesNothingBack()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(2);
        SimulatedNode node = simulation["n1"];
        Heartbeat before = node.Heartbeat();
        before = before with { Status = ServingStatus.NotServing, Description = before.Description with { Weight = 1 } };
        node.NextAt = simulation.Now;
        simulation.Run(0.1);
        simulation.Proposed.Clear();

        simulation.Check.Observe(before, simulation.Now - TimeSpan.FromSeconds(1.5));
        simulation.Run(2);

        simulation.Proposed.Should().BeEmpty("what it said before it changed replicas is older than what it says now");
        simulation.Check.SinceHeard("n1", simulation.Now).Should().BeLessThanOrEqualTo(TimeSpan.FromSeconds(1.1));
    }

    [Fact]
    public void Decide_PortChange_IsProbedAtTheSamePlace()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        NodePlace before = simulation.Record("n2").Place!;
        simulation["n2"].Port = 8081;

        simulation.Run(1.1);
        simulation.Record("n2").Should().Match<NodeRecord>(n => n.Phase == NodePhase.Probing && n.Port == 8081 && n.Fails == 0);
        simulation.Run(3);

        simulation.Record("n2").Should().Match<NodeRecord>(n => n.Phase == NodePhase.Routable && n.Place == before);
    }

    [Fact]
    public void Decide_AddressChangeWhileProbing_ProbesTheNewPlaceFromTheStart()
    {
        HealthSimulation simulation = new();
        SimulatedNode node = simulation.Add("n1", "10.0.0.1");
        simulation.Run(1.9);
        node.Address = System.Net.IPAddress.Parse("10.0.0.77");

        simulation.Run(1.9);
        simulation.Record("n1").Should().Match<NodeRecord>(
            n => n.Phase == NodePhase.Probing && n.Place!.Address.ToString() == "10.0.0.77" && n.Fails == 0);

        simulation.Until(() => simulation.Record("n1").Phase == NodePhase.Routable, atMost: 1.3);
    }

    [Fact]
    public void Decide_ServiceFlapsWithEachHeartbeat_NeverRoutesAndIsBlacklistedAtTheLimit()
    {
        HealthSimulation simulation = new();
        simulation.Add("other", "10.0.0.9");
        simulation.Run(4);
        SimulatedNode node = simulation.Add("n1", "10.0.0.1");
        bool routed = false;

        for (int beat = 0; beat < 12 && simulation.State.Blacklist.Count == 0; beat++)
        {
            node.Status = beat % 2 == 0 ? ServingStatus.Serving : ServingStatus.NotServing;
            simulation.Run(1);
            routed |= simulation.Record("n1").Phase == NodePhase.Routable;
        }

        routed.Should().BeFalse("it never passed three times in a row");
        simulation.Record("n1").Phase.Should().Be(NodePhase.Blacklisted);
        simulation.State.Events.Count(e => e.Kind == Events.EventKind.NodeDown).Should().Be(4, "the fifth fail is the blacklisting");
    }

    [Fact]
    public void Decide_SilencesShorterThanTheTimeout_ChangeNothing()
    {
        HealthSimulation simulation = new HealthSimulation().AddRoutable(3);
        simulation.Proposed.Clear();

        for (int i = 0; i < 10; i++)
        {
            simulation["n2"].NextAt = simulation.Now;
            simulation.Run(0.1);
            simulation["n2"].NextAt = simulation.Now + TimeSpan.FromSeconds(4.8);
            simulation.Run(4.8);
        }

        simulation.Proposed.Should().BeEmpty();
        simulation.Record("n2").Should().Match<NodeRecord>(n => n.Phase == NodePhase.Routable && n.Fails == 0);
    }
}
