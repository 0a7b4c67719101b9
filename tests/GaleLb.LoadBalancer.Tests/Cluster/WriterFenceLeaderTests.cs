using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Cluster;

public sealed class WriterFenceLeaderTests
{
    private static readonly MemberId Other = new(0x12);

    private readonly ManualTime _time = new();
    private readonly StateStore _store;
    private readonly SoleReplica _replica;

    public WriterFenceLeaderTests()
    {
        _store = new StateStore(new LogClock(_time));
        _replica = new SoleReplica(_store);
    }

    private LogIndex? Fence => _store.State.WriterFence;

    [Fact]
    public async Task Round_BalancerFallsSilent_FencesAtItsLastEntryUntilItsLeaseHasEnded()
    {
        await using WriterFenceLeader leader = Create();
        LogIndex last = _store.AppliedIndex;
        await RunAsync(leader, isHeard: true, last);
        Fence.Should().BeNull();
        _replica.Apply(new UnstageSettings());

        await RunAsync(leader, isHeard: false, last);
        await RunAsync(leader, isHeard: false, last, afterMs: 5_499);
        Fence.Should().Be(last);

        await RunAsync(leader, isHeard: false, last, afterMs: 1);
        LogIndex end = _store.AppliedIndex;
        await RunAsync(leader, isHeard: false, last, afterMs: 60_000);
        (Fence, _store.AppliedIndex).Should().Be((null, end));
    }

    [Fact]
    public async Task Round_BalancerReturns_LiftsTheFenceOnceItHasCaughtUp()
    {
        await using WriterFenceLeader leader = Create();
        await RunAsync(leader, isHeard: false, LogIndex.Zero);

        await RunAsync(leader, isHeard: true, LogIndex.Zero);
        Fence.Should().NotBeNull();

        await RunAsync(leader, isHeard: true, _store.AppliedIndex);
        Fence.Should().BeNull();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Round_OfANewLeader_HoldsBackOnlyLaterWritersOrThoseOfTheInheritedFence(bool inherits)
    {
        await using WriterFenceLeader leader = Create();
        if (inherits)
            _replica.Apply(new SetWriterFence(new LogIndex(1)));
        LogIndex last = _store.AppliedIndex;

        await RunAsync(leader, isHeard: false, LogIndex.Zero);

        Fence.Should().Be(inherits ? new LogIndex(1) : last);
    }

    [Fact]
    public async Task Round_LeadsAgain_WaitsAgain()
    {
        await using WriterFenceLeader leader = Create();
        await RunAsync(leader, isHeard: false, LogIndex.Zero);
        _replica.Role = RaftRole.Follower;
        await RunAsync(leader, isHeard: false, LogIndex.Zero, afterMs: 6_000);

        _replica.Role = RaftRole.Leader;
        await RunAsync(leader, isHeard: false, LogIndex.Zero);

        Fence.Should().NotBeNull();
    }

    [Theory]
    [InlineData("witness")]
    [InlineData("placeholder")]
    [InlineData("keep")]
    [InlineData("maglev")]
    [InlineData("version 11")]
    [InlineData("follower")]
    public async Task Round_NothingToWaitFor_WritesNothing(string reason)
    {
        await using WriterFenceLeader leader = Create(reason);
        LogIndex last = _store.AppliedIndex;

        await RunAsync(leader, isHeard: false, LogIndex.Zero);

        _store.AppliedIndex.Should().Be(last);
    }

    private WriterFenceLeader Create(string variant = "")
    {
        string scheduler = variant == "maglev" ? variant : "first";
        _replica.Membership = _replica.Membership.With(new(Other, "10.98.2.2:9090", MemberRole.Voter, Vacant: variant == "placeholder"));
        _replica.Role = variant == "follower" ? RaftRole.Follower : RaftRole.Leader;
        _replica.Apply(new Bootstrap(new ClusterId(0xC1), 42, new(new(), [])));
        _replica.Apply(new RaiseStateVersion(variant == "version 11" ? 11 : ClusterState.StateVersionMax));
        string file = $"[[services]]\nname = 'db'\nport = 5432\nscheduler = '{scheduler}'\n";
        _replica.Apply(new AddService(SampleOptions.Of(services: file).Services[0])).IsOk.Should().BeTrue();
        return new WriterFenceLeader(
            _replica, _store, _ => variant == "witness", (command, _) => Task.FromResult(_replica.Apply(command)), variant == "keep", _time,
            NullLogger<WriterFenceLeader>.Instance);
    }

    private ValueTask RunAsync(WriterFenceLeader leader, bool isHeard, LogIndex match, int afterMs = 0)
    {
        _time.Advance(TimeSpan.FromMilliseconds(afterMs));
        _replica.Progress.Clear();
        _replica.Progress.Add(new MemberProgress(Other, match, match.Next(), isHeard, Snapshotting: false));
        return leader.RunOnceAsync(CancellationToken.None);
    }
}
