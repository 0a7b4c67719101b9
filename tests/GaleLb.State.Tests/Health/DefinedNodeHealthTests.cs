using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Health;

/// <summary>Three replicas check a node that sends no heartbeats.</summary>
public sealed class DefinedNodeHealthTests
{
    private static readonly ImmutableArray<string> None = [], Web = ["web"], Read = ["read"], Both = ["read", "web"];

    private readonly HealthSimulation _simulation = new(
        new NodeHealthSettings { ForgetAfterMs = 60_000 }, Cluster.Web, Cluster.Service("read", 5433));
    private readonly Vote?[] _votes = [new(None), new(None), new(None)];

    public DefinedNodeHealthTests()
    {
        _simulation.Check.Quorum = 2;
        _simulation.Apply(new DefineNode(new NodeDefinition("db", IPAddress.Parse("10.0.0.21"), 0, 100, []))).IsOk.Should().BeTrue();
    }

    private NodeRecord Db => _simulation.Record("db");

    [Fact]
    public void Decide_ChecksPass_RoutesWithoutFurtherPasses()
    {
        Run(0.3);

        Db.Phase.Should().Be(NodePhase.Routable, "the replicas have counted the passes already");
    }

    [Fact]
    public void Decide_OneReplicaAlone_ChecksNothing()
    {
        (_votes[1], _votes[2]) = (null, null);

        Run(3);

        Db.Phase.Should().Be(NodePhase.Probing);
    }

    [Theory]
    [InlineData(1, NodePhase.Routable)]
    [InlineData(2, NodePhase.Down)]
    [InlineData(3, NodePhase.Down)]
    public void Decide_SomeReplicasSeeFailures_FollowsTheMajority(int failing, NodePhase phase)
    {
        Run(1);
        Fail(failing, new Vote(Both));

        Run(0.5);

        Db.Phase.Should().Be(phase);
    }

    [Theory]
    [InlineData(2, NodePhase.Routable)]
    [InlineData(3, NodePhase.Down)]
    public void Decide_ReplicasReachNoNode_HaveNoVoteUnlessNoneHas(int cut, NodePhase phase)
    {
        Run(1);
        Fail(cut, new Vote(Both, Both));

        Run(0.5);

        Db.Phase.Should().Be(phase);
    }

    [Fact]
    public void Decide_OneServiceFails_LeavesAndReturnsToThatRingOnly()
    {
        Run(1);
        Fail(3, new Vote(Read));
        Run(0.5);
        (Db.Phase, Db.Fails).Should().Be((NodePhase.Routable, 0));
        Db.NotServing.Should().Equal("read");

        Fail(3, new Vote(None));
        Run(0.3);

        Db.NotServing.Should().BeEmpty();
    }

    [Theory]
    [InlineData(1, NodeState.Routable)]
    [InlineData(2, NodeState.Draining)]
    public void Decide_SomeReplicasSeeTheDrainStatus_FollowsTheMajority(int draining, NodeState state)
    {
        Run(1);
        Fail(draining, new Vote(Both, Draining: Both));

        Run(0.5);

        Db.State.Should().Be(state);
    }

    [Fact]
    public void Decide_ServerEndsAfterItAskedForADrain_IsNoFailure()
    {
        Run(1);
        Fail(3, new Vote(Both, Draining: Both));
        Run(0.5);
        _simulation.State.Services["web"].Input.Nodes.Should().Be(1, "no other node can take its connections");

        Fail(3, new Vote(Both));
        Run(0.5);

        Db.Should().Match<NodeRecord>(db => db.Phase == NodePhase.Down && db.DownReason == DownReason.Drained && db.Fails == 0);

        Fail(3, new Vote(None));
        Run(1);
        Db.State.Should().Be(NodeState.Routable);
    }

    [Fact]
    public void Decide_ServiceDrainsAndAnotherFails_AreDistinguished()
    {
        Run(1);
        Fail(3, new Vote(Both, Draining: Web));

        Run(0.5);

        (Db.State, Db.Fails).Should().Be((NodeState.Draining, 0));
        Db.Failing.Should().Equal("read");
    }

    [Fact]
    public void Decide_ReplicaIsLost_ItsLastResultExpires()
    {
        Run(1);
        (_votes[0], _votes[1]) = (new Vote(Web), null);
        Run(2);
        Db.NotServing.Should().BeEmpty("one of two replicas is no majority");

        _votes[2] = new Vote(Web);
        Run(0.3);

        Db.NotServing.Should().BeEquivalentTo(Web);
    }

    [Fact]
    public void Decide_FailsForLong_IsNeverForgotten()
    {
        Run(1);
        Fail(3, new Vote(Both));

        Run(200);

        (Db.Phase, Db.Fails).Should().Be((NodePhase.Down, 1));
    }

    [Fact]
    public void Define_ResultsOfChecksAreOlder_ProposesNothing()
    {
        Run(1);
        _simulation.Proposed.Clear();

        _simulation.Apply(new DefineNode(Db.Definition! with { Weight = 7 })).IsOk.Should().BeTrue();
        Run(1);

        _simulation.Proposed.Should().BeEmpty();
    }

    [Fact]
    public void Remove_ResultsOfChecksAreLate_StaysRemoved()
    {
        Run(1);
        Heartbeat late = Result(new Vote(None));

        _simulation.Apply(new RemoveNode("db", Force: true)).IsOk.Should().BeTrue();
        _simulation.Check.Observe(late, _simulation.Now, via: "lb-1");
        _simulation.Run(10);

        _simulation.State.Nodes.Should().BeEmpty();
    }

    [Fact]
    public void Decide_ProcessClaimsTheName_IsRefused()
    {
        Run(1);
        ulong instance = Db.Instance;
        _simulation.Add("db", "10.0.0.99", instance: 77);

        Run(20);

        Db.Instance.Should().Be(instance);
        _simulation.Answer("db").State.Should().Be(AnsweredState.Refused);
    }

    [Fact]
    public void Decide_ProcessClaimsTheAddressWhileResultsAreMissing_IsRefused()
    {
        _simulation.Add("agent", "10.0.0.21");

        _simulation.Run(20);

        _simulation.Answer("agent").State.Should().Be(AnsweredState.Refused);
        Run(1);
        Db.Phase.Should().Be(NodePhase.Routable);
    }

    [Fact]
    public void Unanswered_ChecksStillPass_MustPassAgainForAWhile()
    {
        _simulation.Apply(new ReplaceService(Cluster.Shared("web", 8080))).IsOk.Should().BeTrue();
        _simulation.Apply(new ReplaceService(Cluster.Shared("read", 5433))).IsOk.Should().BeTrue();
        _simulation.Add("other", "10.0.0.22");
        Run(4);

        _simulation.Check.Unanswered(["db"]).Should().Equal("db");
        Run(1);

        Db.Phase.Should().Be(NodePhase.Probing, "clients could not connect, so the replicas' checks may be late");
        Run(4);
        Db.Phase.Should().Be(NodePhase.Routable);
    }

    [Fact]
    public void Unanswered_EarlierPassesArriveBeforeTheFailures_CountsOneFailure()
    {
        _simulation.Add("other", "10.0.0.22");
        Run(4);

        _simulation.Check.Unanswered(["db"]);
        Run(0.3);
        Fail(3, new(Both));
        Run(1);

        (Db.Phase, Db.Fails).Should().Be((NodePhase.Down, 1));
        Fail(3, new(None));
        Run(0.3);
        Db.Phase.Should().Be(NodePhase.Routable);
    }

    private void Fail(int replicas, Vote vote)
    {
        for (int i = 0; i < replicas; i++)
            _votes[i] = vote;
    }

    private void Run(double seconds)
    {
        for (int step = 0; step < seconds * 10; step++)
        {
            for (int i = 0; i < _votes.Length; i++)
            {
                if (_votes[i] is { } vote)
                    _simulation.Check.Observe(Result(vote), _simulation.Now, via: $"lb-{i}");
            }

            _simulation.Run(0.1);
        }
    }

    private Heartbeat Result(Vote vote) => new("db", Db.Definition!.Describe(Db.Instance), ServingStatus.Serving, vote.NotServing, "")
    {
        IsCheck = true,
        Unreached = vote.NoneReached.IsDefault ? [] : vote.NoneReached,
        Draining = vote.Draining.IsDefault ? [] : vote.Draining,
    };

    private sealed record Vote(
        ImmutableArray<string> NotServing, ImmutableArray<string> NoneReached = default, ImmutableArray<string> Draining = default);
}
