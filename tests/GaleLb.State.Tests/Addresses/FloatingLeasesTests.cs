using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using static GaleLb.Decisions.Leases.Suitability;

namespace GaleLb.State.Tests.Addresses;

/// <summary>Three replicas and a section with two addresses, which prefers 3 to 2 to 1.</summary>
public sealed class FloatingLeasesTests
{
    private static readonly FloatingDefinition Front = new("front", [IPAddress.Parse("192.0.2.1"), IPAddress.Parse("2001:db8::1")]);
    private static readonly MemberId[] All = [new(1), new(2), new(3)];
    private static readonly Membership Members = new(All.Select(v => new Member(v, $"{v}", MemberRole.Voter)));
    private static readonly Term Term = new(1);

    private readonly Cluster _cluster = Cluster.Bootstrapped();
    private readonly HeldAddresses[] _replicas = [.. All.Select(v => new HeldAddresses(v, v.Value))];
    private readonly AddressLeases _leases;
    private TimeSpan _now = TimeSpan.FromSeconds(100);
    private bool _disksWork = true;

    public FloatingLeasesTests()
    {
        _leases = new AddressLeases
        {
            FitnessOf = _ => ReplicaFitness.Unknown with { IsCurrent = _disksWork },
            IntroducedNetworks = () => ClusterNetworks.None,
        };
        _leases.BecomeLeader(Term, _now);
        Define(Front);
    }

    [Theory]
    [InlineData(Passes, Passes, Refuses, 2)]
    [InlineData(Passes, Passes, null, 2)]
    [InlineData(Passes, Passes, Unknown, 3)]
    [InlineData(Passes, Retries, Yields, 1)]
    [InlineData(Retries, LastResort, LastResort, 1)]
    [InlineData(Refuses, LastResort, null, 2)]
    [InlineData(LastResort, LastResort, LastResort, 3)]
    [InlineData(Unknown, Yields, Yields, 3)]
    [InlineData(Unknown, Yields, Refuses, 0)]
    [InlineData(Refuses, Refuses, null, 0)]
    public void Offers_Change_GiveTheSectionToTheBest(Suitability one, Suitability two, Suitability? three, int holder)
    {
        Run(Passes, Passes, Passes).Should().Be(3);

        Run(one, two, three).Should().Be(holder);

        LogIndex settled = _cluster.State.AppliedIndex;
        Run(one, two, three).Should().Be(holder);
        _cluster.State.AppliedIndex.Should().Be(settled);
        Run(Passes, Passes, Passes).Should().Be(3);
    }

    [Fact]
    public void FirstAssignment_APreferredReplicaHasNoResult_Waits()
    {
        Run(Passes, Passes, Unknown).Should().Be(0);
        Run(Refuses, Refuses, Refuses).Should().Be(0);
        _cluster.State.Addresses.Should().BeEmpty();

        Run(Unknown, Passes, Refuses).Should().Be(2);
    }

    [Fact]
    public void PreferredReplica_ThatWaitsForRise_GetsOnlyANewSection()
    {
        Run(Passes, Passes, Retries).Should().Be(3);
        Run(Refuses, Refuses, Refuses).Should().Be(0);

        Run(Passes, Passes, Retries).Should().Be(2);
    }

    [Fact]
    public void NoReplicaPasses_TheLogNamesNoHolderUnlessItIsOnlySilent()
    {
        Run(Refuses, Refuses, Passes);
        var assigned = _cluster.State.Addresses;

        Run(Refuses, Refuses, null);
        _cluster.State.Addresses.Should().BeSameAs(assigned);

        Run(Refuses, Refuses, Refuses);
        _cluster.State.Addresses.Values.Should().HaveCount(2).And.OnlyContain(one => one.Holder.IsNone);
    }

    [Theory]
    [InlineData(true, true, 3)]
    [InlineData(false, true, 2)]
    [InlineData(true, false, 2)]
    public void Failback_NeedsItsKeyAndAQuorumThatWrites(bool failback, bool disksWork, int holder)
    {
        Define(Front with { Failback = failback });
        _disksWork = disksWork;
        Run(Passes, Passes, Refuses).Should().Be(2);

        Run(Passes, Passes, Passes).Should().Be(holder);
    }

    [Theory]
    [InlineData(Passes)]
    [InlineData(Retries)]
    public void Move_OfOneAddress_TakesTheSectionThereUntilThatReplicaFails(Suitability target)
    {
        Run(target, Passes, Passes);

        _cluster.Apply(new MoveAddress(Front.Addresses[1], All[0])).IsOk.Should().BeTrue();

        Run(target, Passes, Passes).Should().Be(1);
        Run(Refuses, Passes, Passes).Should().Be(3);
    }

    [Fact]
    public void Failback_ToAServerThatFailsToo_OrAfterAMoveToTheHolder_DoesNotHappen()
    {
        Run(Refuses, Passes, LastResort);
        Run(Refuses, LastResort, LastResort).Should().Be(2);

        _cluster.Apply(new MoveAddress(Front.Addresses[0], All[1]));

        Run(Passes, Passes, Passes).Should().Be(2);
    }

    [Fact]
    public void Move_WhoseTargetFails_PinsNoOtherReplica()
    {
        Run(Passes, Passes, Passes);
        _cluster.Apply(new MoveAddress(Front.Addresses[0], All[0]));

        Run(Refuses, Passes, Refuses).Should().Be(2);
        Run(Passes, Passes, Passes).Should().Be(3);
    }

    [Fact]
    public void Drain_MovesTheSectionOnlyToAReplicaThatPasses()
    {
        Run(Passes, Passes, Passes);
        _cluster.Apply(new SetMemberDrain(All[2], IsDrained: true));

        Run(LastResort, Retries, Passes).Should().Be(3);
        Run(Passes, Retries, Passes).Should().Be(1);
    }

    [Fact]
    public void Section_GetsAFirstAddressAndThenLosesTheOthers_StaysWithItsHolder()
    {
        FloatingDefinition larger = Front with { Failback = false, Addresses = [IPAddress.Parse("192.0.2.9"), .. Front.Addresses] };
        Run(Passes, Refuses, Refuses);

        Define(larger);
        Run(Passes, Passes, Passes).Should().Be(1);
        Define(larger with { Addresses = [larger.Addresses[0]] });
        Run(Passes, Passes, Passes).Should().Be(1);

        _cluster.State.Addresses.Should().ContainSingle();
    }

    [Fact]
    public void NewAddress_WhileTheLeaseOfASilentHolderLasts_WaitsForTheOthers()
    {
        Run(Passes, Passes, Passes);
        RunRounds(6, Passes, Passes, null);

        Define(Front with { Addresses = Front.Addresses.Add(IPAddress.Parse("192.0.2.9")) });

        Run(Passes, Passes, null).Should().Be(2);
    }

    [Fact]
    [Trait("Category", "Extended")]
    public void RandomOffers_NeverSplitTheSection_AndEndWithThePreferredHolder()
    {
        Random random = new(105);
        Suitability?[] kinds = [null, null, Passes, .. Enum.GetValues<Suitability>().Cast<Suitability?>()];
        for (int step = 0; step < 1000; step++)
            RunRounds(random.Next(1, 15), random.GetItems(kinds, 3));

        Run(Passes, Passes, Passes).Should().Be(3);
    }

    [Theory]
    [InlineData(Retries, "", true)]
    [InlineData(Retries, "refused", false)]
    [InlineData(Passes, "", false)]
    public void IsRising_OnlyWhileChecksPassAndWaitForRise(Suitability suitability, string detail, bool isRising) =>
        new FloatingOffer(suitability, 0, detail).IsRising.Should().Be(isRising);

    private void Define(FloatingDefinition floating) =>
        _cluster.Apply(new ApplySettings(_cluster.State.Baseline with { Floating = [floating] }, [], false, Overrides.None))
            .IsOk.Should().BeTrue();

    /// <summary>Returns the replica that has all addresses afterwards, or 0. One without an offer is silent.</summary>
    private int Run(params Suitability?[] offers)
    {
        RunRounds(40, offers);
        var addresses = _cluster.State.Floating[0].Addresses;
        return 1 + Array.FindIndex(_replicas, held => addresses.All(address => held.Until(IpKey.Of(address)) > _now));
    }

    private void RunRounds(int rounds, params Suitability?[] offers)
    {
        for (int turn = 0; turn < 3 * rounds; turn++)
        {
            _now += FailoverTime.Default.Interval / 3;
            if (offers[turn % 3] is not { } offer)
                continue;
            HeldAddresses held = _replicas[turn % 3];
            FloatingOffer placed = new(offer, 2 - (turn % 3));
            LeaseRequest request = held.Ask(true, Term, null) with { Floating = FloatingOffer.None.Add("front", placed) };
            held.Answered(request, _leases.Answer(Term, _cluster.State, request, _now)!, _now);
            _leases.FindBetterHolders(_cluster.State, () => Members, _now).Should().BeEmpty();
            foreach (AssignAddress decided in _leases.Decide(_cluster.State, () => Members, _now))
                _cluster.Apply(decided).IsOk.Should().BeTrue();
            _replicas.Count(replica => replica.All.Any(lease => lease.Until >= _now)).Should().BeLessThan(2);
        }
    }
}
