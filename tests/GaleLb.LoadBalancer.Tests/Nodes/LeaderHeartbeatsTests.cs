using GaleLb.Consensus;
using GaleLb.LoadBalancer.Nodes;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Nodes;

public sealed class LeaderHeartbeatsTests : IAsyncLifetime
{
    private const string Other = "10.98.2.3:9090";

    private PeerDouble _leader = null!;
    private NodeSide _side = null!;

    public async Task InitializeAsync()
    {
        _leader = await PeerDouble.StartAsync(new MemberId(0x22));
        _side = await NodeSide.LinkedToAsync(_leader);
        _side.Replica.Role = RaftRole.Follower;
        _side.Replica.Follows = _leader.Id;
    }

    public async Task DisposeAsync()
    {
        await _side.DisposeAsync();
        await _leader.DisposeAsync();
    }

    [Fact]
    public async Task Of_NodeThatHasMovedToAnotherReplica_IsWhatTheLeaderSays()
    {
        _side.Hear("n1", "10.98.2.101");
        _side.Time.Advance(TimeSpan.FromMinutes(1));
        _leader.Listed = new HeartbeatList { Nodes = { new NodeHeartbeats { Node = "n1", Passes = 7, AgeMs = 120, Replica = Other } } };

        await _side.Heartbeats.RefreshAsync(CancellationToken.None);
        _side.Time.Advance(TimeSpan.FromMilliseconds(30));

        _side.Heartbeats.Of("n1").Should().Be(new NodeLiveness(Passes: 7, AgeMs: 150, Other));
        _side.Heartbeats.Of("unknown").Should().Be(default(NodeLiveness));
    }

    /// <summary>A replica shows its own nodes. Of a node that it no longer hears, it cannot say whether it is silent.</summary>
    [Fact]
    public async Task Of_LeaderOfAnEarlierRelease_IsOnlyWhatThisReplicaHears()
    {
        _side.Hear("moved", "10.98.2.101");
        _side.Time.Advance(TimeSpan.FromMinutes(1));
        _side.Hear("here", "10.98.2.102");

        await _side.Heartbeats.RefreshAsync(CancellationToken.None);

        _side.Heartbeats.Of("here").Should().Be(new NodeLiveness(Passes: 0, AgeMs: 0, SoleReplica.Address));
        _side.Heartbeats.Of("moved").Should().Be(default(NodeLiveness));
    }

    [Fact]
    public async Task Of_NewLeaderThatHasNotHeardTheNode_IsWhatThisReplicaHears()
    {
        _leader.Listed = new HeartbeatList { Nodes = { new NodeHeartbeats { Node = "n1" } } };
        await _side.Heartbeats.RefreshAsync(CancellationToken.None);

        _side.Hear("n1", "10.98.2.101");

        _side.Heartbeats.Of("n1").Should().Be(new NodeLiveness(Passes: 0, AgeMs: 0, SoleReplica.Address));
    }

    [Fact]
    public async Task Of_LeaderThatNoLongerAnswers_IsNotItsOldAnswer()
    {
        _leader.Listed = new HeartbeatList { Nodes = { new NodeHeartbeats { Node = "n1", AgeMs = 120, Replica = Other } } };
        await _side.Heartbeats.RefreshAsync(CancellationToken.None);
        _leader.Listed = null;

        _side.Time.Advance(TimeSpan.FromMinutes(1));
        await _side.Heartbeats.RefreshAsync(CancellationToken.None);

        _side.Heartbeats.Of("n1").Should().Be(default(NodeLiveness));
    }

    [Fact]
    public async Task List_OnTheLeader_HasAllNodes()
    {
        await using NodeSide leader = new();
        await leader.RoundAsync();
        await leader.RunAsync(2, ("n1", "10.98.2.101"));
        leader.Health.Observe(NodeSide.Heartbeat("n1", "10.98.2.101"), TimeSpan.FromMilliseconds(40), Other);

        leader.Observations.List().Nodes.Should().Equal(new NodeHeartbeats { Node = "n1", Passes = 3, AgeMs = 40, Replica = Other });
    }
}
