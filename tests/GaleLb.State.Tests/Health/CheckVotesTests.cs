using System.Net;
using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Tests.Health;

public sealed class CheckVotesTests
{
    private static readonly ServiceDefinition Moved = Cluster.Web with { TargetPort = 9000 };
    private static readonly IPAddress Six = IPAddress.Parse("fd00::1");

    private readonly CheckedNodes _nodes = new(ClusterState.StateVersionMax, nodes: 2);

    private HealthSimulation Simulation => _nodes.Simulation;

    [Theory]
    [InlineData(0, false, "n2")]
    [InlineData(1, false, "n1 n2")]
    [InlineData(0, true, "n1 n2")]
    public void Observe_FailureIsLateOrOfAFormerDefinition_DoesNotCount(int age, bool isOfFormer, string ring)
    {
        _nodes.Finds = (_, _, _) => Finding.Refused;
        NodeRecord node = Simulation.Record("n1");

        foreach (string replica in _nodes.Replicas)
        {
            Heartbeat result = _nodes.Result(replica, isOfFormer ? node with { Instance = node.Instance - 1 } : node);
            Simulation.Check.Observe(result, Simulation.Now - TimeSpan.FromSeconds(age), via: replica);
        }

        string.Join(' ', Simulation.Run(1).Ring("web")).Should().Be(ring);
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(1, false)]
    public void ObserveUnchanged_OfAQuorum_KeepsTheNodesHeard(int replicas, bool areHeard)
    {
        _nodes.Change = (_, result) => result with { Serial = result.Node == "n1" ? 1UL : 2 };
        _nodes.Run(0.1);

        for (int second = 0; second < 20; second++)
        {
            foreach (string replica in _nodes.Replicas[..replicas])
                Confirm(replica, digest: 3).Should().BeTrue();
            Simulation.Run(1);
        }

        Simulation.Proposed.OfType<NodeDown>().Any().Should().Be(!areHeard);
    }

    [Fact]
    public void ObserveUnchanged_LeaderHasOtherResults_AsksForAllOfThem()
    {
        _nodes.Change = (_, result) => result with { Serial = result.Node == "n1" ? 1UL : 2 };
        _nodes.Run(0.1);
        _nodes.Change = (_, result) => result with { Serial = result.Node == "n1" ? 1UL : 0 };
        _nodes.Run(0.1);
        Simulation.Run(2);

        Confirm("lb-1", digest: 1).Should().BeTrue();
        Confirm("lb-2", digest: 1).Should().BeTrue();
        (Simulation.Check.SinceHeard("n2", Simulation.Now) > TimeSpan.Zero).Should().BeTrue("a result without a serial is not repeated");
        Confirm("lb-1", digest: 3).Should().BeFalse();
        Confirm("lb-1", digest: 1).Should().BeFalse("the leader has forgotten them");
        Confirm("lb-4", digest: 0).Should().BeFalse();
    }

    [Theory]
    [InlineData("lb-1", false)]
    [InlineData("lb-1 lb-2", true)]
    public void Combine_TrialOfAHeldChange_NeedsHalfOfTheReplicas(string passing, bool isRetried)
    {
        _nodes.Finds = (_, _, _) => Simulation.State.Services["web"].IsHeld ? Finding.Passes : Finding.Refused;
        _nodes.Change = (replica, result) => passing.Split(' ').Contains(replica) ? result with { PassedTrials = ["web"] } : result;

        Simulation.Apply(new ReplaceService(Moved)).IsOk.Should().BeTrue();
        _nodes.Run(10);

        Simulation.Proposed.OfType<RetryCheck>().Any().Should().Be(isRetried);
    }

    [Fact]
    public void Combine_ResultsOfAChangedCheckAreMissing_NoNodeChanges()
    {
        _nodes.Finds = (_, node, _) => node == "n1" ? Finding.AsksForDrain : Finding.Passes;
        _nodes.Run(2);
        _nodes.Finds = (_, _, _) => Finding.Nothing;

        Simulation.Apply(new ReplaceService(Moved)).IsOk.Should().BeTrue();
        Simulation.Apply(new DefineNode(new("n3", IPAddress.Parse("10.0.0.3"), 0, 100, []))).IsOk.Should().BeTrue();
        _nodes.Run(4);

        Simulation.State.Nodes.Values.Select(node => node.State).Should().Equal(NodeState.Draining, NodeState.Routable, NodeState.Probing);
    }

    [Theory]
    [InlineData("lb-1", false)]
    [InlineData("lb-1 lb-2", true)]
    public void Combine_NewSecondAddress_NeedsTheResultsOfAQuorum(string knowing, bool isUsed)
    {
        _nodes.Change = (replica, result) => knowing.Split(' ').Contains(replica) ? result : result with { Second = null };

        Simulation.Apply(new DefineNode(Simulation.Record("n1").Definition! with { SecondAddress = Six })).IsOk.Should().BeTrue();
        _nodes.Run(5);

        Simulation.Record("n1").SecondNotServing.IsEmpty.Should().Be(isUsed);
    }

    [Fact]
    public void Combine_SecondAddressFailsServicesWithoutACheck_KeepsTheirClients()
    {
        Simulation.Apply(new AddService(Cluster.Shared("range", 100) with { LastPort = 101 })).IsOk.Should().BeTrue();
        _nodes.Change = (_, result) => result.Second is null ? result : result with { Second = new(Six, ["gone", "range"]) };

        Simulation.Apply(new DefineNode(Simulation.Record("n1").Definition! with { SecondAddress = Six })).IsOk.Should().BeTrue();
        _nodes.Run(5);

        Simulation.Record("n1").SecondNotServing.Should().BeEmpty();
    }

    [Fact]
    public void Disagreements_AboutTheDefaultCheckOfUdp_LastUntilTheNodeIsRemoved()
    {
        CheckedNodes nodes = new(ClusterState.StateVersionMax, nodes: 2, Cluster.Web with { Protocol = Protocol.Udp });
        HealthSimulation simulation = nodes.Simulation;
        nodes.Finds = (replica, node, _) => (replica, node) == ("lb-1", "n1") ? Finding.Refused : Finding.Passes;
        nodes.Run(30);
        simulation.Check.Disagreements(simulation.Now).Should().Equal(new CheckDisagreement("lb-1", "web", "n1", true, "seen by lb-1"));

        simulation.Apply(new RemoveNode("n1", Force: true)).IsOk.Should().BeTrue();

        simulation.Run(0.1).Check.Disagreements(simulation.Now).Should().BeEmpty();
    }

    private bool Confirm(string replica, ulong digest) =>
        Simulation.Check.ObserveUnchanged(replica, digest, Simulation.Now, Simulation.Now);
}
