using GaleLb.Consensus;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Cluster;

public sealed class MembershipServiceTests : IAsyncLifetime
{
    private const string Other = "127.0.0.2:9090";

    private static readonly MemberId Second = new(0x22);

    private readonly NodeSide _side = new();
    private readonly Introduction _newcomer = new() { MemberId = 0x99, Empty = true, StateVersionMax = ClusterState.StateVersionMax };
    private WaitingReplica _waiting = null!;

    public async Task InitializeAsync()
    {
        _side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        _side.AddMember(Second, Other);
        _side.Replica.Progress.Add(new MemberProgress(Second, new LogIndex(1), new LogIndex(2), RecentlyActive: true, Snapshotting: false));
        _waiting = await new WaitingReplica(_newcomer).StartAsync();
    }

    public async Task DisposeAsync()
    {
        await _side.DisposeAsync();
        await _waiting.DisposeAsync();
    }

    [Theory]
    [InlineData(false, false, "was added, and votes once it has received the log")]
    [InlineData(true, false, "was added")]
    [InlineData(false, true, "would be added, and vote once it has received the log")]
    [InlineData(true, true, "would be added")]
    public async Task Admit_EmptyReplica_SaysWhetherItVotes(bool isObserver, bool isDryRun, string message)
    {
        MembersRequest request = new() { Admit = new() { Address = _waiting.Address, Observer = isObserver }, DryRun = isDryRun };

        (await AnswerAsync(request)).Message.Should().EndWith(message);

        _side.Network.Links.Should().HaveCount(isDryRun ? 0 : 1);
    }

    [Theory]
    [InlineData(0x99, "its file differs")]
    [InlineData(0x22, "")]
    public async Task Admit_ReplicaThatRefusesOrHasAMembersId_ChangesNothing(ulong id, string refusal)
    {
        (_newcomer.MemberId, _newcomer.Refusal) = (id, refusal);

        (await AnswerAsync(Admit(_waiting.Address))).Outcome.Should().Be(CommandOutcome.Conflict);

        _side.Replica.Membership.Find(_waiting.Address).Should().BeNull();
        _side.Network.Links.Should().BeEmpty();
    }

    [Fact]
    public async Task Admit_AddressIsTakenMeanwhile_AddsNoSecondMemberThere()
    {
        _side.Replica.Delays = _ =>
        {
            _side.AddMember(new MemberId(0x77), _waiting.Address);
            return false;
        };

        (await AnswerAsync(Admit(_waiting.Address))).Outcome.Should().Be(CommandOutcome.Conflict);
    }

    [Theory]
    [InlineData(true, 0, "*is reserved for a member that has not joined yet*")]
    [InlineData(false, 0, "*is already a member")]
    [InlineData(false, 0x99, "*99 uses it now: remove *22 first")]
    public async Task Admit_AddressOfAMember_SaysWhoHasIt(bool isVacant, ulong running, string message)
    {
        _side.AddMember(Second, Other, isVacant: isVacant);
        _side.Meet(new Introduction { MemberId = running, Address = Other });

        (await AnswerAsync(Admit(Other))).Message.Should().Match(message);
    }

    [Fact]
    public async Task Request_ThatCannotBeRecorded_IsNotCarriedOut()
    {
        _side.Replica.Refuses = ProposalOutcome.Busy;

        foreach (MembersRequest request in new[] { Admit(_waiting.Address), Expel(), new() { HandOver = new() } })
            (await _side.Cluster.Members.CarryOutAsync(request, CancellationToken.None)).Outcome.Should().Be(ProposalOutcome.Busy);

        _side.Replica.Membership.Members.Select(member => member.Id).Should().Equal(SoleReplica.Id, Second);
        _side.Replica.Transfers.Should().BeEmpty();
    }

    [Theory]
    [InlineData("", ProposalOutcome.Committed)]
    [InlineData("key", ProposalOutcome.NotLeader)]
    public async Task Request_WithAKey_NeedsAReadBarrier(string key, ProposalOutcome expected)
    {
        _side.Engine.FailBarriers();

        (await _side.Cluster.Members.CarryOutAsync(new(Expel()) { IdempotencyKey = key }, CancellationToken.None)).Outcome
            .Should().Be(expected);
    }

    [Theory]
    [InlineData(0, "peer")]
    [InlineData(3, "xxx")]
    [InlineData(CommandEnvelope.OriginMax + 1, "peer")]
    public async Task Request_ByTheLengthOfItsOrigin_IsRecordedWithThatOrAsAPeers(int length, string origin)
    {
        LogIndex before = _side.Store.AppliedIndex;

        await AnswerAsync(new(Expel()) { Origin = new string('x', length) });

        _side.State.EventsAfter(before).First().Origin.ToString().Should().Be(origin);
    }

    [Theory]
    [InlineData(0x22, "has no vote")]
    [InlineData(0, "no other voter responds")]
    public async Task HandOver_OnlyAnObserverResponds_IsRefused(ulong to, string reason)
    {
        _side.AddMember(Second, Other, MemberRole.Observer);
        _side.Replica.Progress.Add(_side.Replica.Progress[0] with { Id = SoleReplica.Id });

        (await AnswerAsync(new() { HandOver = new() { To = to } })).Message.Should().Contain(reason);
    }

    private static MembersRequest Admit(string address) => new() { Admit = new() { Address = address } };

    private static MembersRequest Expel() => new() { Expel = new() { MemberId = Second.Value } };

    private async Task<CommandAnswer> AnswerAsync(MembersRequest request) =>
        (await _side.Cluster.Members.SubmitAsync(request, CancellationToken.None)).Answer!;
}
