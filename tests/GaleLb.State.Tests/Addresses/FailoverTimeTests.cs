using GaleLb.Decisions.Leases;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Addresses;

/// <summary>Changes of the failover time in a fixed order. The first replica gets the only address.</summary>
public sealed class FailoverTimeTests
{
    private static readonly MemberId One = new(0x11), Two = new(0x12);
    private static readonly Membership Members = new([new(One, "one", MemberRole.Voter), new(Two, "two", MemberRole.Voter)]);
    private static readonly FailoverTime Long = new(5000), Short = FailoverTime.Shortest;
    private static readonly Term Term = new(1);

    private Cluster _cluster = Cluster.Bootstrapped(null, Cluster.Service("vip", 80, "192.0.2.1"));
    private AddressLeases _leases = new()
    {
        IntroducedNetworks = () => ClusterNetworks.None,
        FitnessOf = _ => ReplicaFitness.Unknown,
    };
    private TimeSpan _now;

    public FailoverTimeTests() => _leases.BecomeLeader(Term, _now);

    private MemberId Holder => _cluster.State.Addresses.Values.Single().Holder;

    private FailoverTimes Times => _cluster.State.FailoverTimes;

    [Fact]
    public void DecideFailoverTime_AllHaveTheDefault_WritesNothing()
    {
        Run(5, (One, FailoverTime.Default), (Two, FailoverTime.Default));

        Times.Should().Be(FailoverTimes.Default);
    }

    [Fact]
    public void DecideFailoverTime_FilesDiffer_TakesTheLongestAndDelaysNoFirstAssignment()
    {
        Run(0.7, (One, Short), (Two, Long));

        (Times.InForce, Holder).Should().Be((Long, One));
        Ask(One, Short).Duration.Should().Be(Long.Lease);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void DecideFailoverTime_ReplicaWithTheLongestIsGone_ForgetsItsFileAfterTheTimeOfARestart(bool isLeaderNew)
    {
        Run(1, (One, Short), (Two, Long));
        if (isLeaderNew)
            ReplaceLeader();

        Run(29, (One, Short));
        Times.Granted.Should().Be(Long);
        Run(2, (One, Short));
        Times.Granted.Should().Be(Short);
    }

    [Fact]
    public void Apply_InAnEarlierStateVersion_IsRefused()
    {
        _cluster = Cluster.BootstrappedAt(StateVersions.FailoverTimes - 1);

        _cluster.Apply(new SetFailoverTime(Long)).IsOk.Should().BeFalse();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Decide_TimeIsLoweredWhileTheHolderIsSilent_WaitsForItsLongLease(bool isLeaderNew)
    {
        Run(1, (One, Short), (Two, Long));
        Run(0.02, (Two, Short));
        if (isLeaderNew)
            ReplaceLeader();

        Run(4.9, (Two, Short));
        (Times.Granted, Times.InForce, Holder).Should().Be((Short, Long, One));
        Run(0.2, (Two, Short));
        Holder.Should().Be(Two);
        Run(4, (Two, Short));
        Times.InForce.Should().Be(Short);
    }

    [Fact]
    public void Apply_CompletionOfAnEarlierChange_HasNoEffect()
    {
        LogIndex earlier = _cluster.Apply(new SetFailoverTime(Short)).Index;
        _cluster.Apply(new SetFailoverTime(Long));
        _cluster.Apply(new SetFailoverTime(Short));

        _cluster.Apply(new SetFailoverTime(Short, earlier)).IsOk.Should().BeFalse();

        Times.InForce.Should().Be(Long);
        StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(_cluster.State)).FailoverTimes.Should().Be(Times);
    }

    [Theory]
    [InlineData(199u)]
    [InlineData(10_001u)]
    public void Apply_TimeOutOfRange_IsRefused(uint milliseconds) =>
        _cluster.Apply(new SetFailoverTime(new(milliseconds))).IsOk.Should().BeFalse();

    private void ReplaceLeader()
    {
        _leases = new AddressLeases()
        {
            IntroducedNetworks = () => ClusterNetworks.None,
            FitnessOf = _ => ReplicaFitness.Unknown,
        };
        _leases.BecomeLeader(Term, _now);
    }

    private void Run(double seconds, params (MemberId Member, FailoverTime Time)[] asking)
    {
        for (TimeSpan end = _now + TimeSpan.FromSeconds(seconds); _now < end; _now += Short.Interval)
        {
            foreach ((MemberId member, FailoverTime time) in asking)
                Ask(member, time);
            if (_leases.DecideFailoverTime(_cluster.State, () => Members, _now) is { } change)
                _cluster.Apply(change).IsOk.Should().BeTrue();
            foreach (AssignAddress decided in _leases.Decide(_cluster.State, () => Members, _now))
                _cluster.Apply(decided);
        }
    }

    private LeaseAnswer Ask(MemberId member, FailoverTime time) => _leases.Answer(
        Term, _cluster.State, new LeaseRequest(member, 1, TakesAddresses: true, [], Term, null) { FailoverTime = time }, _now)!;
}
