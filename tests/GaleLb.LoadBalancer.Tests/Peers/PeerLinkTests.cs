using System.Net;
using GaleLb.Consensus.Wire;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Log;
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Peers;

/// <summary>Timers never fire, so that an introduction has another reason than the time.</summary>
public sealed class PeerLinkTests : IAsyncLifetime
{
    private const string Own = "127.0.0.1:9090";
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly StoppedTimers _time = new();
    private readonly SemaphoreSlim _introductions = new(0);
    private PeerDouble _peer = null!;
    private PeerNetwork _network = null!;

    public async Task InitializeAsync()
    {
        _peer = await PeerDouble.StartAsync(new MemberId(0x22));
        _peer.Introduced = () => _introductions.Release();
        ReplicaIdentity identity = new(IPEndPoint.Parse(Own), [Own], "10.98.2.1:5555", "1.0");
        _network = new PeerNetwork(identity, new PeerDirectory(), tls: null, _time, NullLogger<PeerNetwork>.Instance)
        {
            ConnectionTimeout = Patience,
        };
        StateStore store = new(new LogClock(_time));
        SoleReplica replica = new(store) { Membership = Membership.Empty };
        _network.Start(
            SoleReplica.Id,
            new PeerHandshake(identity, new FileSettings(SampleOptions.Of()), replica, store, Given.EmptyTable, Given.Heard(() => [])),
            _ => { }, addReport: _ => { });
    }

    public async Task DisposeAsync()
    {
        await _network.DisposeAsync();
        await _peer.DisposeAsync();
    }

    [Fact]
    public async Task Returned_AfterAFailedIntroduction_IntroducesItselfAgain()
    {
        _peer.Introduced = () =>
        {
            _introductions.Release();
            throw new RpcException(new Status(StatusCode.Unavailable, "starting"));
        };
        Connect();
        await IntroducedAsync();

        // The failure may not have reached the link yet, so the peer calls until it has.
        using CancellationTokenSource late = new(Patience);
        while (!await _introductions.WaitAsync(TimeSpan.FromMilliseconds(5), late.Token))
            _network.ProcessHandshake(_peer.Introduction, dialled: null);
    }

    /// <summary>Also if the last introduction is so recent that an open exchange would need no other.</summary>
    [Theory]
    [InlineData(600)]
    [InlineData(5_000)]
    public async Task Exchange_EndedByThePeer_IntroducesItselfAgain(int afterMs)
    {
        TaskCompletionSource begun = new(), restart = new();
        _peer.Exchanged = () =>
        {
            begun.TrySetResult();
            return restart.Task;
        };
        Connect();
        await IntroducedAsync();
        await begun.Task.WaitAsync(Patience);

        _time.Advance(TimeSpan.FromMilliseconds(afterMs));
        restart.SetResult();

        await IntroducedAsync();
    }

    [Fact]
    public async Task Send_MessageForAnEarlierMemberAtTheAddress_IsDropped()
    {
        TaskCompletionSource<MemberId> sent = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _network.Leaving += (to, _) => sent.TrySetResult(to);
        Connect();
        await _network.Links.Single().ExamineAsync();

        _network.Links.Single().Send(new TimeoutNow(SoleReplica.Id, new MemberId(0x77), new Term(1)));
        _network.Send(new TimeoutNow(SoleReplica.Id, _peer.Id, new Term(1)));

        (await sent.Task.WaitAsync(Patience)).Should().Be(_peer.Id);
    }

    private void Connect() => _network.Follow(new Membership(
        [new Member(SoleReplica.Id, Own, MemberRole.Voter), new Member(_peer.Id, _peer.Address, MemberRole.Voter)]));

    private async Task IntroducedAsync() => (await _introductions.WaitAsync(Patience)).Should().BeTrue();

    private sealed class StoppedTimers : TimeProvider
    {
        private long _ticks = 1;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Volatile.Read(ref _ticks);

        public void Advance(TimeSpan by) => Interlocked.Add(ref _ticks, by.Ticks);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }
}
