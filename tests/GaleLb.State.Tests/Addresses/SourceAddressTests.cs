using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Addresses;

/// <summary>NAT source addresses: others take them over to continue connections, and their replica gets them back.</summary>
public sealed class SourceAddressTests
{
    private static readonly IPAddress Vip = IPAddress.Parse("192.0.2.1"), Source = IPAddress.Parse("10.0.0.51"),
        Other = IPAddress.Parse("10.0.0.52");
    private static readonly MemberId One = new(0x11), Two = new(0x12), Three = new(0x13);
    private static readonly ImmutableArray<MemberId> Voters = [One, Two, Three];
    private static readonly Membership Members = new(Voters.Select(v => new Member(v, $"{v}", MemberRole.Voter)));
    private static readonly Term Term = new(1);

    private readonly Cluster _cluster = Cluster.Bootstrapped(null, Cluster.Service("vip", 80, "192.0.2.1"));
    private readonly AddressLeases _leases = new()
    {
        IntroducedNetworks = () => ClusterNetworks.None,
        FitnessOf = _ => ReplicaFitness.Unknown,
    };
    private readonly Dictionary<MemberId, HeldAddresses> _replicas = Voters.ToDictionary(v => v, v => new HeldAddresses(v, v.Value));
    private readonly HashSet<MemberId> _onlySources = [];
    private TimeSpan _now = TimeSpan.FromSeconds(100);

    public SourceAddressTests() => _leases.BecomeLeader(Term, _now);

    [Fact]
    public void Set_NewAddress_GoesToItsReplicaOnly()
    {
        Set(One, Source).IsOk.Should().BeTrue();

        Run(TimeSpan.FromSeconds(2), Two, Three);
        HolderOf(Source).Should().Be(MemberId.None, "no connection needs it yet");
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        HolderOf(Source).Should().Be(One);
        _cluster.State.Addresses[IpKey.Of(Source)].Reason.Should().Be(AssignmentReason.First);
    }

    [Fact]
    public void Replica_Fails_AnotherTakesItsSourceUntilItIsBack()
    {
        Set(One, Source);
        Run(TimeSpan.FromSeconds(1), One, Two, Three);

        Run(TimeSpan.FromSeconds(1), Two, Three);
        MemberId taker = HolderOf(Source);
        taker.Should().BeOneOf(Two, Three);
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        HolderOf(Source).Should().Be(taker);

        _cluster.Apply(new MoveAddress(Source, One)).IsOk.Should().BeTrue();
        Run(FailoverTime.Default.Interval * 2, One, Two, Three);
        HolderOf(Source).Should().Be(One);
    }

    /// <summary>Without its source address, a replica cannot open connections.</summary>
    [Fact]
    public void ServiceAddress_OnlyReplicaThatIsLeftHasNoSource_WaitsForIt()
    {
        Set(One, Source);
        Set(Two, Other);
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        Run(TimeSpan.FromSeconds(1), Two, Three); // One has lost its source address
        MemberId holder = HolderOf(Vip);
        _cluster.Apply(new MoveAddress(Vip, One)).IsOk.Should().BeTrue();

        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        HolderOf(Vip).Should().Be(holder);

        _cluster.Apply(new MoveAddress(Source, One));
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        HolderOf(Vip).Should().Be(One);
    }

    /// <summary>Routers bring clients of the service address to each replica, also while some still use ARP.</summary>
    [Fact]
    public void ServiceAddress_SomeReplicasTakeOnlySources_StaysWithTheOthers()
    {
        Set(One, Source);
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        MemberId former = HolderOf(Vip);
        _onlySources.UnionWith([former, One]);

        Run(TimeSpan.FromSeconds(2), One, Two, Three);
        HolderOf(Vip).Should().Match<MemberId>(holder => !_onlySources.Contains(holder));
        HolderOf(Source).Should().Be(One);

        _onlySources.UnionWith(Voters);
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        LogIndex last = _cluster.State.Addresses[IpKey.Of(Vip)].Epoch;
        Run(TimeSpan.FromSeconds(2), One, Two, Three);
        _cluster.State.Addresses[IpKey.Of(Vip)].Epoch.Should().Be(last, "nobody wants it, so nothing more is written to the log");
        _replicas.Values.SelectMany(r => r.All).Select(h => h.Address.Address).Should().Equal(Source);
    }

    [Fact]
    public void Set_OtherAddresses_ReplacesThoseOfThisReplica()
    {
        Set(One, Source);
        Set(Two, Other);
        Set(One, IPAddress.Parse("10.0.0.61")).IsOk.Should().BeTrue();
        _cluster.State.Addresses.Values.Select(a => (a.Address.ToString(), a.Home)).Should().Equal(("10.0.0.52", Two), ("10.0.0.61", One));
    }

    [Fact]
    public void Set_AddressOfAnotherReplicaOrOfAService_IsRefused()
    {
        Set(One, Source);
        Set(Two, Source).Message.Should().Be($"{Source} is the source address of {One}, so it cannot be that of {Two}");
        Set(Two, Vip).Message.Should().Be($"{Vip} is the address of a service, so it cannot be the source address of {Two}");
        _cluster.Apply(new MoveAddress(Source, Two)).Message
            .Should().Be($"{Source} is the source address of {One}, which needs it to open connections");
    }

    [Fact]
    public void Service_AtASourceAddress_IsRefusedWhereverItComesFrom()
    {
        Set(One, Source);
        ServiceDefinition other = Cluster.Service("other", 80, "10.0.0.51");

        CommandAnswer added = _cluster.Apply(new AddService(other));
        added.Message.Should().Be($"{Source} is the source address of {One}, so it cannot be the address of a service");
        added.Field.Should().Be("addresses");
        _cluster.Apply(new StageSettings(_cluster.State.Baseline with { Services = [.. _cluster.State.Baseline.Services, other] }))
            .Field.Should().Be("services.other.addresses");
    }

    [Fact]
    public void Set_FurtherAddressOfAReplica_KeepsTheHolderOfItsFirst()
    {
        Set(One, Source);
        Run(TimeSpan.FromSeconds(1), One, Two, Three);

        Set(One, Source, Other).IsOk.Should().BeTrue();

        HolderOf(Source).Should().Be(One);
    }

    [Fact]
    public void Snapshot_WithSourceAddresses_HasThemAgain()
    {
        Set(One, Source, IPAddress.Parse("fd00::51"));
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(_cluster.State)).Addresses.Should().Equal(_cluster.State.Addresses);
        HolderOf(Source).Should().Be(One);
    }

    [Fact]
    public void Inherit_NewReplicaFailsAtOnce_LeavesTheAddressWithItsHolderUntilItIsBack()
    {
        Set(One, Source, Other);
        Run(TimeSpan.FromSeconds(1), One, Two, Three);
        Run(TimeSpan.FromSeconds(2), Two);
        LogIndex epoch = _cluster.State.Addresses[IpKey.Of(Source)].Epoch;

        _cluster.Apply(new InheritSourceAddress(Source, One, Three)).IsOk.Should().BeTrue();

        Run(TimeSpan.FromSeconds(2), Two);
        _cluster.State.Addresses[IpKey.Of(Source)].Epoch.Should().Be(epoch);
        _replicas[Two].Until(IpKey.Of(Source)).Should().BeGreaterThan(_now);
        Run(TimeSpan.FromSeconds(1), Two, Three);
        (HolderOf(Source), HolderOf(Other)).Should().Be((Three, Two));
    }

    [Fact]
    public void Inherit_RepeatedAfterTheMove_MovesNothing()
    {
        Set(One, Source);
        _cluster.Apply(new InheritSourceAddress(Source, One, Two));
        Run(TimeSpan.FromSeconds(2), Two, Three);

        _cluster.Apply(new InheritSourceAddress(Source, One, Two)).IsOk.Should().BeTrue();

        AddressAssignment assigned = _cluster.State.Addresses[IpKey.Of(Source)];
        (assigned.Home, assigned.Holder, assigned.Next).Should().Be((Two, Two, MemberId.None));
    }

    [Fact]
    public void Inherit_WrongAddressOrReplica_IsRefused()
    {
        Set(One, Source);
        Run(TimeSpan.FromSeconds(1), One, Two, Three);

        _cluster.Apply(new InheritSourceAddress(Source, Two, Three)).Outcome.Should().Be(CommandOutcome.Conflict);
        _cluster.Apply(new InheritSourceAddress(Source, One, MemberId.None)).Outcome.Should().Be(CommandOutcome.Invalid);
        _cluster.Apply(new InheritSourceAddress(Vip, MemberId.None, Two)).Outcome.Should().Be(CommandOutcome.NotFound);
    }

    [Fact]
    public void Inherit_EarlierStateVersion_IsRefused()
    {
        Cluster earlier = Cluster.BootstrappedAt(StateVersions.InheritedSources - 1);
        earlier.Apply(new SetSourceAddresses(One, [Source]));

        earlier.Apply(new InheritSourceAddress(Source, One, Two)).IsOk.Should().BeFalse();
    }

    private CommandAnswer Set(MemberId home, params IPAddress[] addresses) => _cluster.Apply(new SetSourceAddresses(home, [.. addresses]));

    private MemberId HolderOf(IPAddress address) => _cluster.State.Addresses[IpKey.Of(address)].Holder;

    private void Run(TimeSpan time, params MemberId[] asking)
    {
        for (TimeSpan end = _now + time; _now < end; _now += FailoverTime.Default.Interval)
        {
            foreach (MemberId member in asking)
            {
                LeaseRequest request = _replicas[member].Ask(true, Term, null) with { OnlySources = _onlySources.Contains(member) };
                _replicas[member].Answered(request, _leases.Answer(Term, _cluster.State, request, _now)!, _now);
                foreach (AssignAddress decided in _leases.Decide(_cluster.State, () => Members, _now))
                    _cluster.Apply(decided);
            }
        }
    }
}
