using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.State.Tests.Health;

/// <summary>The first result of lb-1 is a failure, and arrives before that of lb-3.</summary>
public sealed class FirstResultsTests
{
    private static readonly ServiceDefinition Write = Cluster.Shared("write", 5432) with { Scheduler = Scheduler.First };

    private readonly CheckedNodes _nodes = new(ClusterState.StateVersionMax, nodes: 2);

    private HealthSimulation Simulation => _nodes.Simulation;

    [Theory]
    [InlineData(true, "n1")]
    [InlineData(false, "n2")]
    public void NewService_ChoosesItsWriter_TheLastResultDecides(bool passes, string writer)
    {
        Finding last = Finding.Nothing;
        _nodes.Finds = (replica, node, service) => (replica, node, service) switch
        {
            ("lb-1", "n1", "write") => Finding.Refused,
            ("lb-3", _, "write") when node == "n1" || last == Finding.Nothing => last,
            _ => Finding.Passes,
        };
        Simulation.Apply(new AddService(Write)).IsOk.Should().BeTrue();
        _nodes.Run(1);

        last = passes ? Finding.Passes : Finding.Refused;
        _nodes.Run(1);

        Simulation.State.Services["write"].Chosen.Should().Be(writer);
    }

    [Theory]
    [InlineData(false, 1, NodePhase.Probing)]
    [InlineData(false, 8, NodePhase.Down)]
    [InlineData(true, 1, NodePhase.Down)]
    public void NewNode_OneReplicaIsMissing_FailsAtOnceOnlyOnAQuorum(bool failsOnBoth, int seconds, NodePhase phase)
    {
        _nodes.Replicas = ["lb-1", "lb-2"];
        _nodes.Finds = (replica, node, _) => node == "n3" && (failsOnBoth || replica == "lb-1") ? Finding.Refused : Finding.Passes;

        Simulation.Apply(new DefineNode(new("n3", IPAddress.Parse("10.0.0.3"), 0, 100, []))).IsOk.Should().BeTrue();
        _nodes.Run(seconds);

        Simulation.Record("n3").Phase.Should().Be(phase);
    }

    [Fact]
    public void NewLeader_HearsTheFailingBalancerAndTheWitnessFirst_KeepsTheNode()
    {
        _nodes.Replicas = ["lb-1", "witness"];
        _nodes.Finds = (replica, node, _) => (replica, node) == ("lb-1", "n1") ? Finding.Refused : Finding.Passes;

        Simulation.Check.BecomeLeader(Simulation.State, Simulation.Now);
        _nodes.Run(1);

        Simulation.Record("n1").Phase.Should().Be(NodePhase.Routable);
    }
}
