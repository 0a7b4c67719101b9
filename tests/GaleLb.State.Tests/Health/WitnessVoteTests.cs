using GaleLb.Decisions.Health;
using GaleLb.State.Commands;

namespace GaleLb.State.Tests.Health;

/// <summary>Two balancers and a witness check a node. The leader combines their results in the same way at every state version.</summary>
public sealed class WitnessVoteTests
{
    private const Finding Passes = Finding.Passes, Refused = Finding.Refused, NoAnswer = Finding.NoAnswer;

    private readonly CheckedNodes _nodes = new(ClusterState.StateVersionMax, nodes: 1) { Replicas = ["lb-1", "lb-2", "witness"] };

    private bool IsServed => _nodes.Simulation.Ring("web").Any();

    [Fact]
    public void Decide_WitnessIsRejectedAndABalancerIsLost_ARestartedServerReturns()
    {
        _nodes.Replicas = ["lb-2", "witness"];
        See(Refused, Refused, Refused, seconds: 4);
        IsServed.Should().BeFalse();

        See(Refused, Passes, Refused);

        IsServed.Should().BeTrue();
    }

    [Fact]
    public void Decide_OnlyTheWitnessFindsItHealthyAndABalancerIsLost_ItLeaves()
    {
        _nodes.Replicas = ["lb-2", "witness"];

        See(Refused, Refused, Passes, seconds: 4);

        IsServed.Should().BeFalse();
    }

    [Fact]
    public void Decide_BalancersDiffer_TheWitnessTakesNoNodeOut()
    {
        See(Passes, Refused, Refused);

        IsServed.Should().BeTrue();
    }

    [Fact]
    public void Decide_OneBalancerIsRejected_ARestartedServerReturns()
    {
        See(Refused, Refused, Refused);

        See(Passes, Refused, Passes);

        IsServed.Should().BeTrue();
    }

    [Fact]
    public void Decide_OnlyTheWitnessReachesTheNodes_TheyStay()
    {
        See(NoAnswer, NoAnswer, Passes);

        IsServed.Should().BeTrue("the fault is that of the balancers");
    }

    [Fact]
    public void Disagreements_WitnessIsRejected_LastFromTwoIntervalsAndATimeoutUntilItAgrees()
    {
        See(Passes, Passes, Refused, seconds: 4.5);
        Disagreements().Should().BeEmpty("the replicas take turns");

        _nodes.Run(1);
        Disagreements().Should().Equal(new CheckDisagreement("witness", "web", "n1", Fails: true, "seen by witness"));
        _nodes.Verb = "now seen";
        _nodes.Run(1);
        Disagreements().Single().Detail.Should().Be("now seen by witness");

        See(Passes, Passes, Passes, seconds: 0.1);
        Disagreements().Should().BeEmpty();
    }

    [Fact]
    public void Disagreements_OneReplicaFindsABrokenNodeHealthy_NamesIt()
    {
        See(Passes, Refused, Refused, seconds: 3);
        See(Refused, Refused, Passes, seconds: 6);

        Disagreements().Should().Equal(new CheckDisagreement("witness", "web", "n1", Fails: false, "seen by lb-1"));
    }

    [Fact]
    public void Disagreements_ReplicaIsLost_End()
    {
        See(Passes, Passes, NoAnswer, seconds: 6);
        Disagreements().Should().ContainSingle();

        _nodes.Replicas = ["lb-1", "lb-2"];
        _nodes.Run(4);

        Disagreements().Should().BeEmpty();
    }

    [Fact]
    public void Disagreements_NodeIsRemoved_End()
    {
        See(Passes, Passes, Refused, seconds: 6);

        _nodes.Simulation.Apply(new RemoveNode("n1", Force: true)).IsOk.Should().BeTrue();
        _nodes.Run(0.1);

        Disagreements().Should().BeEmpty();
    }

    private CheckDisagreement[] Disagreements() => [.. _nodes.Simulation.Check.Disagreements(_nodes.Simulation.Now)];

    private void See(Finding first, Finding second, Finding witness, double seconds = 4)
    {
        _nodes.Finds = (replica, _, _) => replica switch { "lb-1" => first, "lb-2" => second, _ => witness };
        _nodes.Run(seconds);
    }
}
