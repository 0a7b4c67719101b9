using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Cluster;

public sealed class InvitedReplicasTests : IAsyncLifetime
{
    private const string New = "10.0.0.4:9090";

    private static readonly Member Dead = new(new MemberId(0x33), "10.0.0.3:9090", MemberRole.Voter);

    private ApiHarness _api = null!;
    private InvitedReplicas _invited = null!;

    private Membership Members
    {
        get => _api.Replica.Membership;
        set => _api.Replica.Membership = value;
    }

    public async Task InitializeAsync()
    {
        _api = await ApiHarness.StartAsync();
        _api.Replica.Apply(new RaiseStateVersion(StateVersions.JoinTokens));
        Members = Members.With(Dead);
        _invited = new(_api.Store, _api.Proposer, NullLogger<InvitedReplicas>.Instance);
    }

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Theory]
    [InlineData(New)]
    [InlineData("10.0.0.3:9090")]
    public async Task Successor_StaysListedUntilItIsAMember(string address)
    {
        (await _invited.KeepListedAsync(new Join(address, new MemberId(0x44), Dead), CancellationToken.None)).Should().BeTrue();

        foreach (Membership step in new[] { Members, Members.Without(Dead.Id) })
        {
            Members = step;
            await EndAsync();
            _invited.List(Members).Should().BeEquivalentTo(step.Members.Select(member => member.Address).Union([address]));
        }

        Members = Members.With(new Member(new MemberId(0x44), address, MemberRole.Learner));
        await EndAsync();
        _api.State.Invitations.Should().BeEmpty();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Newcomer_IsInvitedOrReplacesNobody_GetsNoFurtherInvitation(bool isInvited)
    {
        if (isInvited)
            _api.Replica.Apply(new InviteReplica(new(New, Dead.Id, Source: null), Token: null)).IsOk.Should().BeTrue();
        LogIndex before = _api.State.AppliedIndex;

        (await _invited.KeepListedAsync(new Join(New, new MemberId(0x44), isInvited ? Dead : null), CancellationToken.None))
            .Should().BeTrue();

        _api.State.AppliedIndex.Should().Be(before);
    }

    [Fact]
    public async Task Successor_BeforeTheVersionOfInvitations_JoinsWithoutOne()
    {
        await using ApiHarness earlier = await ApiHarness.StartAsync();
        InvitedReplicas invited = new(earlier.Store, earlier.Proposer, NullLogger<InvitedReplicas>.Instance);

        (await invited.KeepListedAsync(new Join(New, new MemberId(0x44), Dead), CancellationToken.None)).Should().BeTrue();

        earlier.State.Invitations.Should().BeEmpty();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Invitation_EndsOnlyIfItsReplicaStaysSilent(bool answers)
    {
        _api.Replica.Apply(new InviteReplica(new(New, MemberId.None, Source: null), Token: null));
        PeerRecord[] answering = answers ? [new(New) { Introduction = new() { Empty = true } }] : [];
        for (int round = 0; round < InvitedReplicas.SilentRoundsMax; round++)
            await EndAsync(answering);
        _invited.List(Members).Should().Contain(New);

        await EndAsync(answering);

        _invited.List(Members).Contains(New).Should().Be(answers);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Invitation_WhoseReplacedMemberIsBack_EndsAlthoughItsReplicaWaits(bool isLeader)
    {
        _api.Replica.Apply(new InviteReplica(new(New, isLeader ? SoleReplica.Id : Dead.Id, Source: null), Token: null));
        _api.Replica.Progress.Add(Active(Dead.Id));
        PeerRecord waiting = new(New) { Introduction = new() { Empty = true } };
        for (int round = 0; round < InvitedReplicas.ReturnedRoundsMax; round++)
            await EndAsync(waiting);
        _api.State.Invitations.Should().NotBeEmpty();

        await EndAsync(waiting);

        _api.State.Invitations.Should().BeEmpty();
    }

    [Theory]
    [InlineData(New, false, "10.0.0.3:9090")]
    [InlineData(New, true, null)]
    [InlineData("10.0.0.5:9090", false, "nobody")]
    [InlineData("10.0.0.5:9090", true, "nobody")]
    public void Next_WhileAReplacementIsOpen_ReplacesOnlyForItsSuccessor(string newcomer, bool isBack, string? replaced)
    {
        _api.Replica.Apply(new InviteReplica(new(New, Dead.Id, Source: null), Token: null));
        _api.Replica.Apply(new InviteReplica(new("10.0.0.5:9090", MemberId.None, Source: null), Token: null));
        if (isBack)
            _api.Replica.Progress.Add(Active(Dead.Id));
        PeerRecord waiting = new(newcomer) { Introduction = new() { Empty = true, MemberId = 0x44 } };

        Join? next = JoinPolicy.Next(_api.Replica.Status, _invited.List(Members), [waiting], _invited.Invitations);

        (next is null ? null : next.Replaced?.Address ?? "nobody").Should().Be(replaced);
    }

    [Fact]
    public void SoleMember_WithMachineOnly_KeepsADamagedLog()
    {
        DirectoryInfo data = Directory.CreateTempSubdirectory();
        foreach (bool isSole in new[] { false, true, true, false })
        {
            SoleMemberMark.Set(data.FullName, isSole);

            ConsensusEngine.OptionsOf(_api.Context.Identity with { IsMachineOnly = true }, SoleMemberMark.IsIn(data.FullName))
                .Store.SetDamageAside.Should().Be(!isSole);
        }

        data.Delete();
    }

    private static MemberProgress Active(MemberId member) => new(member, default, default, RecentlyActive: true, Snapshotting: false);

    private Task EndAsync(params PeerRecord[] answering) => _invited.EndAsync(_api.Replica.Status, answering, CancellationToken.None);
}
