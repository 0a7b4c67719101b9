using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Addresses;

/// <summary>The leader's and the holder's side together, with one clock. The simulator tests them with faults.</summary>
public sealed class AddressLeasesTests
{
    private static readonly IPAddress Vip = IPAddress.Parse("192.0.2.1");
    private static readonly MemberId One = new(0x11), Two = new(0x12), Three = new(0x13);
    private static readonly ImmutableArray<MemberId> Voters = [One, Two, Three];
    private static readonly Membership Members = new(Voters.Select(v => new Member(v, $"{v}", MemberRole.Voter)));
    private static readonly Term Term = new(1);

    private readonly Cluster _cluster = Cluster.Bootstrapped(null, Cluster.Service("vip", 80, "192.0.2.1", "192.0.2.2"));
    private readonly AddressLeases _leases = new()
    {
        IntroducedNetworks = () => ClusterNetworks.None,
        FitnessOf = _ => ReplicaFitness.Unknown,
    };
    private readonly Dictionary<MemberId, HeldAddresses> _replicas = Voters.ToDictionary(v => v, v => new HeldAddresses(v, v.Value));
    private TimeSpan _now = TimeSpan.FromSeconds(100);
    private ulong _machine;

    public AddressLeasesTests() => _leases.BecomeLeader(Term, _now);

    [Fact]
    public void Decide_NewAddresses_AreSpreadOverTheReplicas()
    {
        Run(TimeSpan.FromSeconds(1), One, Two, Three);

        _cluster.State.Addresses.Values.Select(a => a.Holder).Should().OnlyHaveUniqueItems().And.HaveCount(2);
        _cluster.State.Addresses.Values.Should().OnlyContain(a => IsHeldBy(a.Holder, a.Address));
    }

    [Fact]
    public void Decide_OneReplicaIsMissing_WaitsForItThreeSeconds()
    {
        Run(TimeSpan.FromSeconds(2.9), One, Two);
        _cluster.State.Addresses.Should().BeEmpty();

        Run(TimeSpan.FromSeconds(0.3), One, Two);
        _cluster.State.Addresses.Should().HaveCount(2);
    }

    [Fact]
    public void Decide_HolderIsSilent_ReassignsWhenItsLeaseIsOverOnAnyClock()
    {
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        MemberId lost = HolderOf(Vip);
        MemberId[] rest = [.. Voters.Remove(lost)];

        Run(FailoverTime.Default.Lease, rest);
        HolderOf(Vip).Should().Be(lost, "its clock may run slower than the leader's");
        Run(FailoverTime.Default.Lease / 5, rest);

        HolderOf(Vip).Should().NotBe(lost);
        _cluster.State.Addresses[IpKey.Of(Vip)].Reason.Should().Be(AssignmentReason.HolderLost);
    }

    /// <summary>
    /// The leader had no processor or no quorum. The holder asks again as soon as it is answered, but another replica may be faster.
    /// </summary>
    [Fact]
    public void Decide_NobodyWasAnsweredForAWhile_GivesHoldersTimeToAsk()
    {
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        MemberId holder = HolderOf(Vip);
        MemberId[] rest = [.. Voters.Remove(holder)];

        _now += TimeSpan.FromSeconds(1);
        Run(FailoverTime.Default.Interval, rest);
        Run(FailoverTime.Default.Interval, One, Two, Three);
        HolderOf(Vip).Should().Be(holder);
        IsHeldBy(holder, Vip).Should().BeTrue();

        _now += TimeSpan.FromSeconds(1);
        Run(FailoverTime.Default.Lease, rest);
        HolderOf(Vip).Should().NotBe(holder);
    }

    [Fact]
    public void Answer_HolderComesBackAfterItsAddressWasGivenAway_GetsNoLease()
    {
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        MemberId lost = HolderOf(Vip);
        Run(TimeSpan.FromSeconds(1), [.. Voters.Remove(lost)]);

        Run(TimeSpan.FromSeconds(1), One, Two, Three);

        IsHeldBy(lost, Vip).Should().BeFalse();
        IsHeldBy(HolderOf(Vip), Vip).Should().BeTrue();
    }

    [Fact]
    public void Move_ToAReplicaThatAsks_HappensWithinTwoRounds()
    {
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        MemberId from = HolderOf(Vip), to = Voters.First(v => v != from);
        _cluster.Apply(new MoveAddress(Vip, to)).IsOk.Should().BeTrue();

        Run(FailoverTime.Default.Interval * 2, One, Two, Three);

        HolderOf(Vip).Should().Be(to);
        _cluster.State.Addresses[IpKey.Of(Vip)].Reason.Should().Be(AssignmentReason.Moved);
        IsHeldBy(from, Vip).Should().BeFalse();
    }

    [Theory]
    [InlineData(160)]
    [InlineData(300)]
    public void Move_NobodyWasAnsweredForAWhile_GoesToItsTargetAsSoonAsThatAsks(int pauseMs)
    {
        (_, MemberId to) = ReturnAfterAPause(pauseMs);

        Ask(to);

        HolderOf(Vip).Should().Be(to);
    }

    [Fact]
    public void Move_TheTargetStaysSilentAfterAPause_GoesToAnotherReplica()
    {
        (MemberId from, MemberId to) = ReturnAfterAPause(300);

        Run(FailoverTime.Default.Silence + (FailoverTime.Default.Interval * 2), [.. Voters.Remove(to)]);

        HolderOf(Vip).Should().NotBe(from).And.NotBe(to);
    }

    [Fact]
    public void Answer_ReplicaStopsAfterAPause_ItsAddressWaitsForNobody()
    {
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        MemberId leaving = HolderOf(Vip), other = Voters.First(v => v != leaving);
        _now += TimeSpan.FromMilliseconds(300);
        Ask(other);

        Ask(leaving, takes: false);
        Ask(leaving, takes: false);

        HolderOf(Vip).Should().Be(other);
    }

    [Fact]
    public void Answer_ReplicaIsAboutToStop_RecallsItsAddresses()
    {
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        MemberId leaving = HolderOf(Vip);

        for (int i = 0; i < 3; i++)
            Ask(leaving, takes: false);

        HolderOf(Vip).Should().NotBe(leaving);
        _cluster.State.Addresses[IpKey.Of(Vip)].Reason.Should().Be(AssignmentReason.HandedOver);
        _replicas[leaving].IsEmpty.Should().BeTrue();
        _replicas[leaving].IsSettled.Should().BeTrue();
    }

    /// <summary>A replica without another one beside it keeps its addresses until the end.</summary>
    [Fact]
    public void Answer_OnlyReplicaIsAboutToStop_KeepsItsAddresses()
    {
        Run(TimeSpan.FromSeconds(4), One);

        Ask(One, takes: false);

        IsHeldBy(One, Vip).Should().BeTrue();
    }

    [Fact]
    public void BecomeLeader_HolderIsLost_WaitsForTheLeasesOfEarlierLeaders()
    {
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        MemberId lost = HolderOf(Vip);
        MemberId[] rest = [.. Voters.Remove(lost)];
        _leases.BecomeLeader(new Term(2), _now);

        Run(FailoverTime.Default.Lease, rest);
        HolderOf(Vip).Should().Be(lost);
    }

    /// <summary>Every lease needed a quorum, and a quorum has heard no earlier leader for 400 ms.</summary>
    [Fact]
    public void Answer_QuorumHeardNoEarlierLeaderLately_ShortensTheWait()
    {
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        MemberId lost = HolderOf(Vip);
        MemberId[] rest = [.. Voters.Remove(lost)];
        _leases.BecomeLeader(Term, _now);

        foreach (MemberId member in rest)
            Ask(member, since: TimeSpan.FromMilliseconds(400));
        Run(TimeSpan.FromMilliseconds(300), rest);

        HolderOf(Vip).Should().NotBe(lost);
    }

    /// <summary>A return that was under way while the process restarted must not end the new process's lease.</summary>
    [Fact]
    public void Answer_ReturnByAnEarlierProcess_IsIgnored()
    {
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        MemberId holder = HolderOf(Vip);
        AddressEpoch held = new(Vip, _cluster.State.Addresses[IpKey.Of(Vip)].Epoch);

        _leases.Answer(Term, _cluster.State, new LeaseRequest(holder, Instance: 99, TakesAddresses: true, [held], Term, null), _now);

        _leases.Decide(_cluster.State, () => Members, _now).Should().BeEmpty();
    }

    [Fact]
    public void Answer_OfAnotherTerm_IsNone() =>
        _leases.Answer(new Term(2), _cluster.State, _replicas[One].Ask(true, Term, null), _now).Should().BeNull();

    /// <summary>A leader of that moment grants the lease, although it was asked later.</summary>
    [Fact]
    public void Answered_LeaderWasConfirmedBeforeTheRequest_LeaseCountsFromThen()
    {
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        MemberId holder = HolderOf(Vip);
        HeldAddresses held = new(holder, holder.Value);
        LeaseRequest request = held.Ask(true, Term, null);
        LeaseAnswer answer = _leases.Answer(Term, _cluster.State, request, _now)!;

        held.Answered(request, answer with { ConfirmedBefore = TimeSpan.FromMilliseconds(50) }, _now);

        held.All.Should().ContainSingle().Which.Until.Should().Be(_now + FailoverTime.Default.Lease - TimeSpan.FromMilliseconds(55));
    }

    /// <summary>Requests that come with heartbeats may be answered after later ones.</summary>
    [Fact]
    public void Answer_LaterRequestWasAnswered_HasNoEffect()
    {
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        MemberId holder = HolderOf(Vip);
        HeldAddresses held = _replicas[holder];
        LeaseRequest old = held.Ask(true, Term, null);

        _leases.Answer(Term, _cluster.State, old, _now - (FailoverTime.Default.Interval * 2)).Should().BeNull();
        held.Answered(old, new LeaseAnswer([], []), _now - (FailoverTime.Default.Interval * 2));

        IsHeldBy(holder, Vip).Should().BeTrue();
    }

    [Theory]
    [InlineData(7UL, false, true)]
    [InlineData(7UL, true, true)]
    [InlineData(0UL, true, true)]
    [InlineData(8UL, false, false)]
    [InlineData(8UL, true, false)]
    public void Answer_NewProcessOfTheHolder_IsRenewedAtOnceOnlyOnTheSameMachine(ulong machine, bool hasNewLeader, bool isRenewed)
    {
        _machine = 7;
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        MemberId holder = HolderOf(Vip);
        if (hasNewLeader)
            _leases.BecomeLeader(Term, _now);

        (_machine, _replicas[holder]) = (machine, new HeldAddresses(holder, instance: 99));
        Ask(holder, since: TimeSpan.FromMinutes(1));
        IsHeldBy(holder, Vip).Should().Be(isRenewed);
        Ask(Voters.First(v => _cluster.State.Addresses.Values.All(a => a.Holder != v)), since: TimeSpan.FromMinutes(1));
        Run(FailoverTime.Default.Lease, One, Two, Three);
        IsHeldBy(holder, Vip).Should().Be(isRenewed);

        Run(FailoverTime.Default.Lease, One, Two, Three);
        IsHeldBy(holder, Vip).Should().BeTrue("the lease of the first machine has ended");
    }

    [Fact]
    public void Decide_AssignmentFromBeforeAnUpgrade_GetsItsMachineAndKeepsItsEpoch()
    {
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        AddressAssignment before = _cluster.State.Addresses[IpKey.Of(Vip)];

        _machine = 7;
        Ask(before.Holder);

        StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(_cluster.State)).Addresses[IpKey.Of(Vip)]
            .Should().Be(before with { Machine = 7 });
    }

    [Fact]
    public void Answer_BeforeStateVersion9_FencesACopyByTheLeadersOwnGrants()
    {
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        ClusterState held = _cluster.State with { StateVersion = 8 };
        LeaseRequest original = _replicas[HolderOf(Vip)].Ask(takesAddresses: true, Term, null) with { Machine = 7 };

        _leases.Answer(Term, held, original, _now)!.Granted.Should().ContainSingle();
        _leases.Decide(held, () => Members, _now).Should().BeEmpty();
        _leases.Answer(Term, held, original with { Machine = 8 }, _now + FailoverTime.Default.Wait)!.Granted.Should().BeEmpty();
        _leases.Answer(Term, held, original with { Machine = 8 }, _now + TimeSpan.FromSeconds(1))!.Granted.Should().ContainSingle();
    }

    [Theory]
    [InlineData(ClusterState.StateVersionFloor - 1)]
    [InlineData(ClusterState.StateVersionFloor, 7UL)]
    public void Decide_NewAssignment_WaitsForTheFloorAndNamesItsMachine(uint version, params ulong[] machines)
    {
        ClusterState state = _cluster.State with { StateVersion = version };
        for (TimeSpan end = _now + TimeSpan.FromSeconds(1); _now < end; _now += FailoverTime.Default.Interval)
        {
            foreach (MemberId member in Voters)
                _leases.Answer(Term, state, _replicas[member].Ask(takesAddresses: true, Term, null) with { Machine = 7 }, _now);
        }

        _leases.Decide(state, () => Members, _now).Select(assigned => assigned.Machine).Distinct().Should().Equal(machines);
    }

    [Fact]
    public void Decide_BeforeAnyTerm_AssignsNothing()
    {
        AddressLeases follower = new() { IntroducedNetworks = () => ClusterNetworks.None, FitnessOf = _ => ReplicaFitness.Unknown };

        follower.Answer(Term, _cluster.State, _replicas[One].Ask(true, Term, null), _now).Should().BeNull();
        follower.Decide(_cluster.State, () => Members, _now).Should().BeEmpty();
    }

    [Fact]
    public void Assign_RepeatedForAnotherMachine_KeepsTheFirstOne()
    {
        _machine = 7;
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        AddressAssignment before = _cluster.State.Addresses[IpKey.Of(Vip)];

        _cluster.Apply(new AssignAddress(Vip, before.Epoch, before.Holder, AssignmentReason.First, Term, Machine: 8));

        _cluster.State.Addresses[IpKey.Of(Vip)].Should().Be(before);
    }

    [Fact]
    public void Inherit_ServiceAddress_IsRefused()
    {
        Run(TimeSpan.FromSeconds(1), One, Two, Three);

        _cluster.Apply(new InheritSourceAddress(Vip, MemberId.None, Two)).Outcome.Should().Be(CommandOutcome.NotFound);
    }

    private MemberId HolderOf(IPAddress address) => _cluster.State.Addresses[IpKey.Of(address)].Holder;

    private bool IsHeldBy(MemberId member, IPAddress address) =>
        _replicas[member].All.Any(h => h.Address.Address.Equals(address) && h.Until > _now);

    /// <summary>Begins a move. The holder returns the address in the first request after a pause of the leader.</summary>
    private (MemberId From, MemberId To) ReturnAfterAPause(int pauseMs)
    {
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        MemberId from = HolderOf(Vip), to = Voters.First(v => v != from);
        _cluster.Apply(new MoveAddress(Vip, to)).IsOk.Should().BeTrue();
        Ask(from);
        _now += TimeSpan.FromMilliseconds(pauseMs);
        LogIndex epoch = _cluster.State.Addresses[IpKey.Of(Vip)].Epoch;
        Ask(from);
        _cluster.State.Addresses[IpKey.Of(Vip)].Epoch.Should().Be(epoch, "the leader has not heard the target since its pause");
        return (from, to);
    }

    /// <summary>These replicas ask in turn, each every 50 ms.</summary>
    private void Run(TimeSpan time, params MemberId[] asking)
    {
        for (TimeSpan end = _now + time; _now < end; _now += FailoverTime.Default.Interval)
        {
            foreach (MemberId member in asking)
                Ask(member);
        }
    }

    private void Ask(MemberId member, bool takes = true, TimeSpan? since = null)
    {
        LeaseRequest request = _replicas[member].Ask(takes, Term, since) with { Machine = _machine };
        _replicas[member].Answered(request, _leases.Answer(_leases.Term!.Value, _cluster.State, request, _now)!, _now);
        foreach (AssignAddress decided in _leases.Decide(_cluster.State, () => Members, _now))
            _cluster.Apply(decided with { Term = Term });
    }
}
