using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.State.Tests.Addresses;

/// <summary>The first replica holds an address in each of two VLANs, and its source address. The second one lacks a VLAN.</summary>
public sealed class LostLinkTests
{
    private static readonly IPAddress Source = IPAddress.Parse("10.0.0.51");
    private static readonly IPAddress Front = IPAddress.Parse("10.0.10.1"), Back = IPAddress.Parse("10.0.20.1");
    private static readonly PublicNetwork Ten = PublicNetworksTests.Network("vlan10", "10.0.10.0/24");
    private static readonly PublicNetwork Twenty = PublicNetworksTests.Network("vlan20", "10.0.20.0/24");
    private static readonly PublicNetworks Both = new([Ten, Twenty]), Lost = new([Ten, Twenty with { HasLink = false }]);
    private static readonly MemberId One = new(0x11), Two = new(0x12), Three = new(0x13);
    private static readonly MemberId[] All = [One, Two, Three];
    private static readonly Membership Members = new(All.Select(v => new Member(v, $"{v}", MemberRole.Voter)));
    private static readonly Term Term = new(1);

    private readonly Cluster _cluster =
        Cluster.Bootstrapped(null, Cluster.Service("front", 80, "10.0.10.1"), Cluster.Service("back", 80, "10.0.20.1"));

    private readonly Dictionary<MemberId, HeldAddresses> _replicas = All.ToDictionary(v => v, v => new HeldAddresses(v, v.Value));
    private readonly Dictionary<MemberId, PublicNetworks> _networks = new() { [One] = Both, [Two] = new([Ten]), [Three] = Both };
    private readonly AddressLeases _leases;
    private ClusterNetworks _introduced = ClusterNetworks.None;
    private TimeSpan _now = TimeSpan.FromSeconds(100);

    public LostLinkTests()
    {
        _leases = new AddressLeases
        {
            IntroducedNetworks = () => _introduced,
            FitnessOf = _ => ReplicaFitness.Unknown,
        };
        _leases.BecomeLeader(Term, _now);
        Run(All);
        HeldBy(Two).Should().NotContain(Back);
        _cluster.Apply(new SetSourceAddresses(One, [Source]));
        _cluster.Apply(new MoveAddress(Back, One));
        Run(All);
        HeldBy(One).Should().Equal(Source, Front, Back);
    }

    [Fact]
    public void Answer_HolderLosesALink_MovesOnlyThatAddressBeforeItsLeaseEnds()
    {
        _networks[One] = Lost;

        Ask(One, One, Three);

        HeldBy(Three).Should().Equal(Back);
        Run(All);
        HeldBy(One).Should().Equal(Source, Front);
        _networks[One] = Both;
        ShouldRest(All);
    }

    [Fact]
    public void Answer_AllLoseTheLink_MovesNothingUntilOneHasItAgain()
    {
        _networks[One] = _networks[Three] = Lost;
        ShouldRest(Three, Two, One);

        _networks[Three] = Both;
        Run(All);
        HeldBy(Three).Should().Equal(Back);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Decide_HolderFails_PassesOverTheReplicaWithoutTheVlan(bool isReleased)
    {
        if (isReleased)
            _networks.Remove(Two);

        Run(Two, Three);

        HeldBy(Three).Should().Equal(Source, Back);
        HeldBy(Two).Should().Equal(Front);
    }

    [Fact]
    public void Decide_NewLeaderKnowsTheVlanOnlyFromIntroductions_LeavesItsAddressUnassigned()
    {
        _introduced = ClusterNetworks.None.With(_networks);
        _leases.BecomeLeader(Term, _now);

        Run(Two);

        HeldBy(Two).Should().Equal(Source, Front);
    }

    [Fact]
    public void Decide_NoMemberHasTheVlanAnyMore_AssignsItsAddressLikeARoutedOne()
    {
        for (int i = 0; i < 3; i++)
            Run(Two);

        HeldBy(Two).Should().Contain(Back);
    }

    [Fact]
    public void Answer_MoveToAReplicaWithoutTheVlan_RecallsNothing()
    {
        _cluster.Apply(new MoveAddress(Back, Two));

        ShouldRest(All);
    }

    [Fact]
    public void Answer_OnlyADrainedReplicaHasTheLink_ThatOneStepsInForThisAddress()
    {
        _cluster.Apply(new SetMemberDrain(One, IsDrained: true));
        Run(All);
        HeldBy(One).Should().BeEmpty();

        _networks[Three] = Lost;
        Run(All);
        HeldBy(One).Should().Equal(Source, Back);
        ShouldRest(All);

        _networks[Three] = Both;
        Run(All);
        HeldBy(One).Should().BeEmpty();
    }

    private IPAddress[] HeldBy(MemberId member) => [.. _replicas[member].All.Where(h => h.Until > _now).Select(h => h.Address.Address)];

    private void ShouldRest(params MemberId[] asking)
    {
        LogIndex index = _cluster.State.AppliedIndex;
        Run(asking);
        _cluster.State.AppliedIndex.Should().Be(index, "no address moves");
    }

    private void Run(params MemberId[] asking)
    {
        for (TimeSpan end = _now + TimeSpan.FromSeconds(2); _now < end; _now += FailoverTime.Default.Interval)
            Ask(asking);
    }

    private void Ask(params MemberId[] asking)
    {
        foreach (MemberId member in asking)
        {
            if (_cluster.State.Addresses.Values.Any(a => a.Home == member && a.Holder != member && a.Next.IsNone))
                _cluster.Apply(new MoveAddress(Source, member));
            LeaseRequest request = _replicas[member].Ask(true, Term, null) with { Networks = _networks.GetValueOrDefault(member) };
            _replicas[member].Answered(request, _leases.Answer(Term, _cluster.State, request, _now)!, _now);
            foreach (AssignAddress decided in _leases.Decide(_cluster.State, () => Members, _now))
                _cluster.Apply(decided);
            All.SelectMany(HeldBy).Should().OnlyHaveUniqueItems();
        }
    }
}
