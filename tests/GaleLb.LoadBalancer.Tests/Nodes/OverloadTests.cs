using GaleLb.Consensus;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Tests.Nodes;

/// <summary>Tests overloaded replicas in simulated time. A node that sends its heartbeats must never be regarded as silent.</summary>
public sealed class OverloadTests : IAsyncLifetime
{
    private const int Nodes = 20;
    private static readonly MemberId Second = new(0x22);
    private readonly NodeSide _leader = new();

    /// <summary>The heartbeats that wait at the follower, with the time of arrival by node.</summary>
    private readonly SortedDictionary<int, long> _waiting = [];
    private readonly HashSet<int> _dead = [];
    private bool _followerHands = true;
    private bool _followerIsBehind;
    private bool _leaderHandles = true;

    /// <summary>Half of the nodes send to the leader and half to the follower. All nodes are routable.</summary>
    public async Task InitializeAsync()
    {
        _leader.Replica.Membership = new([
            .. _leader.Replica.Membership.Members, new Member(Second, "10.98.2.2:9090", MemberRole.Voter)]);
        await RunAsync(5);
        _leader.State.Tally.Routable.Should().Be(Nodes);
    }

    public async Task DisposeAsync() => await _leader.DisposeAsync();

    [Fact]
    public async Task Round_HeartbeatsWaitInTheLeadersQueue_EjectsNobody()
    {
        _leaderHandles = false;
        _leader.Environment.Lag = TimeSpan.FromSeconds(1);
        await RunAsync(60);
        _leaderHandles = true;
        _leader.Environment.Lag = TimeSpan.Zero;
        await RunAsync(10);

        Ejected().Should().Be(0);
    }

    [Fact]
    public async Task Round_LeaderGetsNoTurns_EjectsNobody()
    {
        for (int pause = 0; pause < 20; pause++)
        {
            _leader.Time.Advance(TimeSpan.FromSeconds(8));
            await RunAsync(1);
        }

        Ejected().Should().Be(0);
    }

    [Fact]
    public async Task Round_FollowersBatchIsLate_EjectsNobody()
    {
        for (int delay = 0; delay < 5; delay++)
        {
            _followerHands = false;
            await RunAsync(6);
            _followerHands = true;
            await RunAsync(1);
        }

        Ejected().Should().Be(0);
    }

    /// <summary>It sends its nodes away after a failed delivery of 1 s, its election timeout, and a quarter of checks_timeout.</summary>
    [Theory]
    [InlineData(true, 12, false)]
    [InlineData(false, 12, false)]
    [InlineData(true, 16, true)]
    public async Task Round_FollowerIsCutOffWithALongElectionTimeout_WaitsUntilItsNodesCouldMove(bool leaderHasIt, int seconds, bool ejects)
    {
        _leader.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        if (leaderHasIt)
            _leader.Replica.ElectionTimeoutMax = TimeSpan.FromSeconds(9);
        else
            _leader.Apply(new SetFailoverTime(FailoverTime.Longest));
        await RunAsync(1);

        _followerHands = false;
        await RunAsync(seconds);

        Ejected().Should().Be(ejects ? Nodes / 2 : 0);
    }

    [Fact]
    public async Task Round_HeartbeatsWaitInTheFollowersQueue_EjectsNobody()
    {
        _followerIsBehind = true;
        await RunAsync(60);
        _followerIsBehind = false;
        await RunAsync(10);

        Ejected().Should().Be(0);
    }

    [Fact]
    public async Task BecomeLeader_FollowersFirstBatchesAreLate_EjectsNobody()
    {
        for (int election = 0; election < 10; election++)
        {
            _leader.Replica.Role = RaftRole.Follower;
            await _leader.RoundAsync();
            _leader.Replica.Role = RaftRole.Leader;
            _followerHands = false;
            await RunAsync(6);
            _followerHands = true;
            await RunAsync(1);
        }

        Ejected().Should().Be(0);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Round_NodeIsReallySilent_IsOutInTimeWhicheverReplicaItSpokeTo(int node)
    {
        _dead.Add(node);

        await RunAsync(5.5);

        _leader.Node(Name(node)).Phase.Should().Be(NodePhase.Down);
        Ejected().Should().Be(1);
    }

    /// <summary>Meanwhile, the leader receives the heartbeats of the follower's other nodes.</summary>
    [Fact]
    public async Task Round_FollowerIsGoneWithOneOfItsNodes_TheNodeIsOutSoonAfter()
    {
        _dead.Add(1);
        _followerHands = false;
        await RunAsync(1);
        for (int node = 3; node < Nodes; node += 2)
            _leader.Hear(Name(node), Address(node));
        for (int second = 0; second < 9; second++)
        {
            await RunAsync(1);
            for (int node = 3; node < Nodes; node += 2)
                _leader.Hear(Name(node), Address(node));
        }

        _leader.Node("n1").Phase.Should().Be(NodePhase.Down);
        Ejected().Should().Be(1);
    }

    private int Ejected() => _leader.State.Nodes.Values.Count(n => n.Phase != NodePhase.Routable || n.IsSuspect || n.Fails > 0);

    private async Task RunAsync(double seconds)
    {
        for (int tenth = 0; tenth < seconds * 10; tenth++)
        {
            for (int node = tenth % 10; node < Nodes; node += 10)
            {
                if (_dead.Contains(node))
                    continue;
                if (node % 2 == 1)
                    _waiting[node] = _leader.Time.GetTimestamp();
                else if (_leaderHandles)
                    _leader.Hear(Name(node), Address(node));
            }

            if (_followerHands)
                HandOver();
            await _leader.RoundAsync();
            _leader.Time.Advance(TimeSpan.FromMilliseconds(100));
        }
    }

    private void HandOver()
    {
        ObservationBatch batch = new() { NextWithinMs = 500, Behind = _followerIsBehind };
        foreach ((int node, long heardAt) in _followerIsBehind ? [] : _waiting.ToArray())
        {
            batch.Heartbeats.Add(new HeartbeatObservation
            {
                Node = Name(node),
                Instance = 1,
                Address = Address(node),
                Weight = 100,
                Status = (uint)ServingStatus.Serving,
                AgeMs = (uint)_leader.Time.GetElapsedTime(heardAt).TotalMilliseconds,
            });
            _waiting.Remove(node);
        }

        _leader.Registry.Receive(Second, batch);
    }

    private static string Name(int node) => $"n{node}";

    private static string Address(int node) => $"10.98.2.{100 + node}";
}
