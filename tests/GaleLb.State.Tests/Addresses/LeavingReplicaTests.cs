using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Addresses;

/// <summary>The first replica has the service address and its source address. It is drained, or stops.</summary>
public sealed class LeavingReplicaTests
{
    private static readonly IPAddress Vip = IPAddress.Parse("192.0.2.1"), Source = IPAddress.Parse("10.0.0.51");
    private static readonly MemberId One = new(0x11), Two = new(0x12), Three = new(0x13);
    private static readonly MemberId[] All = [One, Two, Three];
    private static readonly Membership Members = new(All.Select(v => new Member(v, $"{v}", MemberRole.Voter)));
    private static readonly Term Term = new(1);

    private readonly Cluster _cluster = Cluster.Bootstrapped(null, Cluster.Service("vip", 80, "192.0.2.1"));
    private readonly Dictionary<MemberId, HeldAddresses> _replicas = All.ToDictionary(v => v, v => new HeldAddresses(v, v.Value));
    private readonly Dictionary<MemberId, ReplicaFitness> _fitness = [];
    private readonly HashSet<MemberId> _stopping = [], _routed = [];
    private readonly AddressLeases _leases;
    private TimeSpan _now = TimeSpan.FromSeconds(100);

    public LeavingReplicaTests()
    {
        _leases = new AddressLeases
        {
            FitnessOf = member => _fitness.GetValueOrDefault(member, ReplicaFitness.Unknown),
            IntroducedNetworks = () => ClusterNetworks.None,
        };
        _leases.BecomeLeader(Term, _now);
        Run(All);
        _cluster.Apply(new SetSourceAddresses(One, [Source]));
        Run(All);
        HeldBy(One).Should().Equal(Source, Vip);
    }

    [Fact]
    public void Drain_OthersAreReady_HandsAllOverAndGetsOnlyItsSourceBackAfterwards()
    {
        Drain(One);
        Run(All);
        HeldBy(One).Should().BeEmpty();
        ShouldRest();

        _cluster.Apply(new SetMemberDrain(One, IsDrained: false));
        Run(All);
        HeldBy(One).Should().Equal(Source);
    }

    [Fact]
    public void Drain_NextHolderFails_IsPassedOverUntilNoOtherIsLeft()
    {
        Drain(One);
        Run(All);

        Run(One, Three);
        HeldBy(Three).Should().Equal(Source, Vip);
        Run(One);
        HeldBy(One).Should().Equal(Source, Vip);
        Run(All);
        HeldBy(One).Should().BeEmpty();
    }

    [Fact]
    public void Drain_AllOthersStop_TakesTheirAddresses()
    {
        Drain(One);
        Run(All);
        _stopping.UnionWith([Two, Three]);

        Run(All);

        HeldBy(One).Should().Equal(Source, Vip);
    }

    [Fact]
    public void Drain_OfAllReplicas_MovesNothing()
    {
        Array.ForEach(All, Drain);

        ShouldRest();

        HeldBy(One).Should().Equal(Source, Vip);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Drain_ClientsComeByRoutesOrToItsOwnAddress_KeepsItsSourceAlsoAfterARestart(bool isRouted)
    {
        if (isRouted)
            _routed.UnionWith(All);
        else
            _cluster.Apply(new AddService(Cluster.Service("own", 81, "192.0.2.1") with { Addresses = [] })).IsOk.Should().BeTrue();
        Drain(One);
        Run(Two, Three);

        Run(All);

        HeldBy(One).Should().Equal(Source);
        ShouldRest();
    }

    [Fact]
    public void Drain_Repeated_IsOneEventAndInTheSnapshot()
    {
        Drain(One);
        Drain(One);

        _cluster.State.Events.Should().ContainSingle(e => e.Kind == EventKind.MemberDrained);
        StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(_cluster.State)).DrainedMembers.Should().Equal(One);
    }

    [Fact]
    public void Stop_NextHolderIsSlow_KeepsTheSourceUntilThatHasUsedItsLease()
    {
        _stopping.Add(One);
        Ask(One, One, One);
        _cluster.State.Addresses[IpKey.Of(Vip)].Holder.Should().Be(Two);
        HeldBy(One).Should().Equal(Source);

        Ask(Two, One);
        HeldBy(One).Should().Equal(Source);

        Ask(Two, One);
        HeldBy(One).Should().BeEmpty();
    }

    [Fact]
    public void Stop_OthersTakeOnlySources_KeepsTheSourceWithTheServiceAddress()
    {
        _routed.UnionWith([Two, Three]);
        Run(All);
        _stopping.Add(One);

        Run(All);

        HeldBy(One).Should().Equal(Source, Vip);
    }

    [Fact]
    public void Stop_AnotherHasLostOneService_TheSourceGoesToOneThatReachesAll()
    {
        ReplicaFitness good = ReplicaFitness.Unknown with
        {
            TakesAddresses = true,
            Services = ReplicaFitness.Unknown.Services.Add("vip", new(1, 1, false)).Add("db", new(1, 1, false)),
        };
        (_fitness[Two], _fitness[Three]) = (good, good with { Services = good.Services.SetItem("db", new(1, 0, true)) });
        _stopping.Add(One);

        Run(All);

        HeldBy(Two).Should().Equal(Source, Vip);
    }

    private void Drain(MemberId member) => _cluster.Apply(new SetMemberDrain(member, IsDrained: true)).IsOk.Should().BeTrue();

    private IPAddress[] HeldBy(MemberId member) => [.. _replicas[member].All.Where(h => h.Until > _now).Select(h => h.Address.Address)];

    private void ShouldRest()
    {
        LogIndex index = _cluster.State.AppliedIndex;
        Run(All);
        _cluster.State.AppliedIndex.Should().Be(index, "no address moves back and forth");
    }

    private void Run(params MemberId[] asking)
    {
        for (TimeSpan end = _now + TimeSpan.FromSeconds(2); _now < end; _now += FailoverTime.Default.Interval)
            Ask(asking);
    }

    /// <summary>A ready replica also asks for its source address. No address ever has two holders.</summary>
    private void Ask(params MemberId[] asking)
    {
        foreach (MemberId member in asking)
        {
            bool takes = !_stopping.Contains(member);
            if (takes && _cluster.State.Addresses.Values.Any(a => a.Home == member && a.Holder != member && a.Next.IsNone))
                _cluster.Apply(new MoveAddress(Source, member));
            LeaseRequest request = _replicas[member].Ask(takes, Term, null) with { OnlySources = _routed.Contains(member) };
            _replicas[member].Answered(request, _leases.Answer(Term, _cluster.State, request, _now)!, _now);
            foreach (AssignAddress decided in _leases.Decide(_cluster.State, () => Members, _now))
                _cluster.Apply(decided);
            All.SelectMany(HeldBy).Should().OnlyHaveUniqueItems();
        }
    }
}
