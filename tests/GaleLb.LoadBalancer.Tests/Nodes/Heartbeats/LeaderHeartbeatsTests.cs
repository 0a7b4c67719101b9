using GaleLb.Consensus;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Nodes.Heartbeats;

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
    public async Task Of_LeaderDoesNotAnswer_IsOnlyWhatThisReplicaHears()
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

        leader.Registry.List().Nodes.Should().Equal(new NodeHeartbeats { Node = "n1", Passes = 3, AgeMs = 40, Replica = Other });
    }

    [Fact]
    public async Task Refresh_WithinHalfASecond_KeepsTheLastAnswer()
    {
        List<uint> shown = [];
        for (uint passes = 1; passes <= 3; passes++)
        {
            _leader.Listed = new HeartbeatList { Nodes = { new NodeHeartbeats { Node = "n1", Passes = passes, AgeMs = 0 } } };
            await _side.Heartbeats.RefreshAsync(CancellationToken.None);
            shown.Add(_side.Heartbeats.Of("n1").Passes);
            _side.Time.Advance(TimeSpan.FromMilliseconds(250));
        }

        shown.Should().Equal(1u, 1u, 3u);
    }

    [Fact]
    public async Task Of_AnotherReplicaLeadsNow_IsNotTheAnswerOfTheFormerLeader()
    {
        _leader.Listed = new HeartbeatList { Nodes = { new NodeHeartbeats { Node = "n1", AgeMs = 120, CheckFailure = "refused" } } };
        await _side.Heartbeats.RefreshAsync(CancellationToken.None);
        _side.Heartbeats.Of("n1").CheckFailure.Should().Be("refused");

        _side.Replica.Follows = new MemberId(0x33);
        await _side.Heartbeats.RefreshAsync(CancellationToken.None);

        _side.Heartbeats.Of("n1").Should().Be(default(NodeLiveness));
    }
}
