using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.LoadBalancer.Copies;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Google.Protobuf;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Tests.Copies;

/// <summary>Tests what the data plane learns about other replicas before it ends an idle connection.</summary>
public sealed class IdleConnectionEnderTests : IAsyncLifetime
{
    private const uint Ever = uint.MaxValue;
    private const string GoneAddress = "127.0.0.1:9";
    private static readonly MemberId Gone = new(0x44);
    private readonly ManualTime _time = new();
    private readonly Flows _flows = new();
    private PeerDouble[] _peers = [];
    private NodeSide _side = null!;
    private IdleConnectionEnder _ender = null!;

    public async Task InitializeAsync()
    {
        _peers = [await PeerDouble.StartAsync(new MemberId(0x22)), await PeerDouble.StartAsync(new MemberId(0x33))];
        foreach (PeerDouble peer in _peers)
        {
            peer.Copied = (_, _) => Task.CompletedTask;
            peer.Called = _ => new IdleTimes { IdleMs = { Ever, Ever }, KnownMs = Ever };
        }
        _side = await NodeSide.LinkedToAsync(_peers);
        Array.ForEach(_peers, peer => _side.AddMember(peer.Id, peer.Address));
        _ender = new(_flows, () => _side.Replica.Membership, _side.Network, _time, new ToldLogger<IdleConnectionEnder>());
    }

    public async Task DisposeAsync()
    {
        await _ender.DisposeAsync();
        await _side.DisposeAsync();
        foreach (PeerDouble peer in _peers)
            await peer.DisposeAsync();
    }

    [Fact]
    public async Task Round_AllAnswer_TakesTheLatestPacketAndTheYoungestTable()
    {
        _peers[0].Called = query => _ender.Answer((IdleQuery)query);
        _peers[1].Called = _ => new IdleTimes { IdleMs = { 500, 150 }, KnownMs = 9_000 };

        (await RoundAsync()).Should().Equal((100, 9_000), (150, 9_000));
        _ender.Findings.Should().BeEmpty();
    }

    [Fact]
    public async Task Round_ReplicaWithoutAnAnswer_KnowsNothingButNotesPacketsOfTheOthers()
    {
        _peers[0].Called = _ => throw new RpcException(new Status(StatusCode.Unavailable, ""));
        _peers[1].Called = _ => new IdleTimes { IdleMs = { 500, Ever }, KnownMs = Ever };
        await RoundAsync();
        _time.Advance(TimeSpan.FromHours(1));

        (await RoundAsync()).Should().Equal((500, 0), (Ever, 0));
        _ender.Findings.Texts().Should().ContainMatch("*no reset*does not answer*");
        _time.Advance(TimeSpan.FromMinutes(1));
        _ender.Findings.Should().BeEmpty();
    }

    [Theory]
    [InlineData(true, 120_000, 120_000)]
    [InlineData(true, 120_001, Ever)]
    [InlineData(false, 120_001, 120_001)]
    public async Task Round_ReplicaHasBooted_WaitsOnlyForRepeatedSegmentsWithArp(bool usesArp, uint bootedMs, uint knownMs)
    {
        _peers[0].Called = _ => new IdleTimes { IdleMs = { 500, Ever }, KnownMs = bootedMs };
        await using IdleConnectionEnder ender =
            new(_flows, () => _side.Replica.Membership, _side.Network, _time, new ToldLogger<IdleConnectionEnder>()) { UsesArp = usesArp };

        await ender.RunOnceAsync(CancellationToken.None);

        _flows.Tried.Should().Equal((500, knownMs), (Ever, knownMs));
    }

    [Fact]
    public async Task Round_AnswerIsIncomplete_KnowsNothing()
    {
        _peers[0].Called = _ => new IdleTimes { IdleMs = { Ever }, KnownMs = Ever };

        (await RoundAsync()).Should().Equal((Ever, 0), (Ever, 0));
    }

    [Theory]
    [InlineData(false, false, 7_000)]
    [InlineData(true, false, 0)]
    [InlineData(false, true, 7_000)]
    public async Task Round_MemberIsUnreachable_KnowsOnlyTheTimeSinceNobodyReachesIt(bool anotherReachesIt, bool isRemoved, uint knownMs)
    {
        Membership without = _side.Replica.Membership;
        _side.AddMember(Gone, GoneAddress);
        (await RoundAsync()).Should().Equal((Ever, 0), (Ever, 0));
        _time.Advance(IdleConnectionEnder.WithdrawalTime + TimeSpan.FromSeconds(7));
        if (anotherReachesIt)
            _peers[0].Called = _ => new IdleTimes { IdleMs = { Ever, Ever }, KnownMs = Ever, Reached = { Gone.Value } };
        if (isRemoved)
            _side.Replica.Membership = without;

        (await RoundAsync()).Should().Equal((Ever, knownMs), (Ever, knownMs));
    }

    [Fact]
    public async Task Round_MemberTakesNoCopies_NeedsNoAnswerOfIt()
    {
        _side.AddMember(Gone, GoneAddress);
        await RoundAsync();
        _side.Meet(new Introduction { MemberId = Gone.Value, Address = GoneAddress, Witness = true });

        (await RoundAsync()).Should().Equal((Ever, Flows.AgeMs), (Ever, Flows.AgeMs));
    }

    [Fact]
    public void Answer_AnyQuery_NamesTheReplicasThatThisOneReaches() =>
        _ender.Answer(new IdleQuery()).Reached.Should().BeEquivalentTo(_peers.Select(peer => peer.Id.Value));

    [Theory]
    [InlineData(41)]
    [InlineData(40 * (IIdleFlows.TakenMax + 1))]
    public void Answer_KeysAreCutOffOrTooMany_IsRefused(int bytes) =>
        _ender.Invoking(ender => ender.Answer(new IdleQuery { Keys = ByteString.CopyFrom(new byte[bytes]) }))
            .Should().Throw<RpcException>().Which.StatusCode.Should().Be(StatusCode.InvalidArgument);

    private async Task<List<(uint IdleMs, uint KnownMs)>> RoundAsync()
    {
        _flows.Tried.Clear();
        await _ender.RunOnceAsync(CancellationToken.None);
        return _flows.Tried;
    }

    /// <summary>Two connections, whose client ports are their idle times.</summary>
    private sealed class Flows : IIdleFlows
    {
        public const uint AgeMs = 1_000_000;

        public List<(uint IdleMs, uint KnownMs)> Tried { get; } = [];

        public bool HasCandidates => true;

        public uint KnownMs => AgeMs;

        public IReadOnlyList<IdleFlow> Take() => [From(100), From(200)];

        public uint[] ReadIdleMs(ReadOnlySpan<GaleFlowKey> keys) => [.. keys.ToArray().Select(key => (uint)key.SourcePort.Host)];

        public bool TryEnd(IdleFlow flow, uint idleMs, uint knownMs)
        {
            Tried.Add((idleMs, knownMs));
            return false;
        }

        private static IdleFlow From(ushort port) => new() { Key = new GaleFlowKey { SourcePort = new Be16(port) } };
    }
}
