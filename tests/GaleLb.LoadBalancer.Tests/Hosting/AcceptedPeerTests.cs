using GaleLb.Consensus;
using GaleLb.Consensus.Wire;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;
using PeerService = GaleLb.LoadBalancer.Hosting.PeerService;

namespace GaleLb.LoadBalancer.Tests.Hosting;

/// <summary>Tests the calls of a member that has introduced itself.</summary>
public sealed class AcceptedPeerTests : IAsyncDisposable
{
    private const string Address = "127.0.0.3:9090";

    private static readonly MemberId Caller = new(0x33);

    private readonly NodeSide _side = new();
    private readonly TestCall _call = new("127.0.0.3", new Metadata { { PeerLink.MemberHeader, Caller.ToString() } });
    private readonly List<Message> _received = [];
    private readonly LeaseHeartbeats _leases;
    private readonly PeerService _peers;
    private Action _afterMessage = () => { };

    public AcceptedPeerTests()
    {
        AddressLeader leader = new(
            _side.Engine, _side.Store, _side.Cluster.Proposer, new LatestFitness(), _side.Time, NullLogger<AddressLeader>.Instance);
        PeerAccess access = new(
            _side.Context.Identity, _side.Replica, () => [], mutualTls: false, new(new ManualTime(), NullLogger<Refusals>.Instance),
            callers: null, claimed: _ => { });
        _leases = new LeaseHeartbeats(leader, () => TimeSpan.Zero);
        _peers = new PeerService(
            _side.Network, Receive, _side.Cluster.Proposer, _side.Cluster.Members, _side.Registry, null!, leader, access,
            NullLogger<PeerService>.Instance)
        {
            Leases = _leases,
            NodeUse = _side.NodeUse,
            Hosts = _side.Nodes.Hosts,
            Traffic = _side.Traffic,
            Counters = null!,
            Connections = null!,
            Records = null!,
            Checks = _side.Nodes.Checks,
            Copies = null,
            Idle = null,
        };
        _side.AddMember(Caller, Address);
        _side.Meet(new Introduction { MemberId = Caller.Value, Address = Address });
    }

    public ValueTask DisposeAsync() => _side.DisposeAsync();

    [Fact]
    public async Task Exchange_MessageInAnotherMembersName_EndsTheStreamBeforeIt()
    {
        await FailsAsync(() => ExchangeAsync(Frame(Caller), Frame(new MemberId(0x22))), StatusCode.PermissionDenied);

        _received.Should().ContainSingle().Which.From.Should().Be(Caller);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Exchange_CallerIsRefusedOrForgottenMeanwhile_EndsTheStream(bool isForgotten)
    {
        _afterMessage = isForgotten
            ? () => _side.Directory.Forget(Address)
            : () => _side.Directory.Update(Address, record => record with { Refusal = "its file differs" });

        await FailsAsync(() => ExchangeAsync(Frame(Caller), Frame(Caller)), StatusCode.FailedPrecondition);

        _received.Should().ContainSingle();
    }

    [Fact]
    public async Task Exchange_FrameWithALeaseRequest_IsAnsweredWithTheNextMessage()
    {
        await _peers.LeaseAddresses(new AddressLeaseRequest(), _call);
        RaftFrame next = new();

        await ExchangeAsync(new RaftFrame(Frame(Caller)) { LeaseRequest = new() { AskedAt = 7 } });

        _leases.Leaving(Caller, next);
        next.LeaseAnswer.AskedAt.Should().Be(7);
    }

    [Fact]
    public async Task Exchange_FrameWithALeaseAnswer_RenewsTheLease()
    {
        _leases.Ask(Caller, new LeaseRequest(SoleReplica.Id, 1, TakesAddresses: true, [], new Term(1), null));

        await ExchangeAsync(new RaftFrame(Frame(Caller)) { LeaseAnswer = new() { Instance = 1 } });

        _leases.Take().Should().NotBeNull();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Exchange_MalformedLeaseAddress_IsAnInvalidArgument(bool isAnswer)
    {
        _leases.Ask(Caller, new LeaseRequest(SoleReplica.Id, 1, TakesAddresses: true, [], new Term(1), null));
        Rpc.V1.AddressEpoch malformed = new() { Address = "web" };
        RaftFrame frame = Frame(Caller);
        if (isAnswer)
            frame.LeaseAnswer = new() { Instance = 1, Granted = { malformed } };
        else
            frame.LeaseRequest = new() { Returned = { malformed } };

        await FailsAsync(() => ExchangeAsync(frame), StatusCode.InvalidArgument);
    }

    [Fact]
    public async Task Exchange_FramesSayThatTheFollowerIsBehind_KeepSilentNodes()
    {
        await _side.RunAsync(6, ("n1", "10.98.2.101"), ("n2", "10.98.2.102"));

        for (int second = 0; second < 10; second++)
        {
            await ExchangeAsync(new RaftFrame(Frame(Caller)) { Observations = new() { Behind = true, NextWithinMs = 500 } });
            await _side.RunAsync(1, ("n1", "10.98.2.101"));
        }

        _side.Node("n2").Phase.Should().Be(NodePhase.Routable);
    }

    [Fact]
    public async Task Calls_ForTheLeader_AreRefusedByAFollower()
    {
        _side.Replica.Role = RaftRole.Follower;

        await FailsAsync(() => _peers.LeaseAddresses(new AddressLeaseRequest(), _call), StatusCode.Unavailable);
        await FailsAsync(() => _peers.ListHeartbeats(new HeartbeatListRequest(), _call), StatusCode.FailedPrecondition);
        await FailsAsync(
            () => _peers.Observe(StreamOf(new ObservationBatch()), new TestStream<ObservationAnswers>(), _call),
            StatusCode.FailedPrecondition);
        (await _peers.ChangeMembers(new MembersRequest { Expel = new() { MemberId = Caller.Value } }, _call)).Outcome
            .Should().Be(ProposeResponse.Types.Outcome.NotLeader);
    }

    [Fact]
    public async Task LeaseAddresses_LeadershipIsNotConfirmedInItsTerm_GrantsNothing()
    {
        _side.Engine.FailBarriers();
        await FailsAsync(() => _peers.LeaseAddresses(new AddressLeaseRequest(), _call), StatusCode.Unavailable);

        _side.Engine.ChangeTermDuringBarrier();
        await FailsAsync(() => _peers.LeaseAddresses(new AddressLeaseRequest(), _call), StatusCode.Unavailable);

        (await _peers.LeaseAddresses(new AddressLeaseRequest(), _call)).Should().NotBeNull("the new term is confirmed now");
    }

    [Fact]
    public async Task Calls_WithInvalidContent_AreRefused()
    {
        ByteString garbage = ByteString.CopyFrom(0xff);
        AddressLeaseRequest lease = new() { Returned = { new Rpc.V1.AddressEpoch { Address = "web" } } };

        await FailsAsync(() => ExchangeAsync(new RaftFrame { Message = garbage }), StatusCode.InvalidArgument);
        await FailsAsync(() => _peers.Propose(new ProposeRequest { Command = garbage }, _call), StatusCode.InvalidArgument);
        await FailsAsync(() => _peers.ChangeMembers(new MembersRequest(), _call), StatusCode.InvalidArgument);
        await FailsAsync(() => _peers.LeaseAddresses(lease, _call), StatusCode.InvalidArgument);
    }

    [Fact]
    public Task CopyFlows_ReplicaTakesNoCopies_IsRefused() =>
        FailsAsync(() => _peers.CopyFlows(StreamOf<FlowBatch>(), new TestStream<FlowsCopied>(), _call), StatusCode.FailedPrecondition);

    private static async Task FailsAsync(Func<Task> call, StatusCode code) =>
        (await call.Should().ThrowAsync<RpcException>()).Which.StatusCode.Should().Be(code);

    private static RaftFrame Frame(MemberId from) =>
        new() { Message = ByteString.CopyFrom(MessageCodec.Encode(new TimeoutNow(from, SoleReplica.Id, new Term(1)))) };

    private static TestStream<T> StreamOf<T>(params T[] messages)
    {
        TestStream<T> stream = new();
        foreach (T message in messages)
            stream.WriteAsync(message).IsCompletedSuccessfully.Should().BeTrue();
        stream.Complete();
        return stream;
    }

    private Task<ExchangeSummary> ExchangeAsync(params RaftFrame[] frames) => _peers.Exchange(StreamOf(frames), _call);

    private void Receive(Message message)
    {
        _received.Add(message);
        _afterMessage();
    }
}
