using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.State.Tests.Addresses;

/// <summary>Addresses leave a holder that reaches no node or cannot write, but only for a replica that serves them better.</summary>
public sealed class ReplicaFitnessTests
{
    private static readonly IPAddress Vip = IPAddress.Parse("192.0.2.1"), Source = IPAddress.Parse("10.0.0.51");
    private static readonly MemberId One = new(0x11), Two = new(0x12), Three = new(0x13);
    private static readonly ImmutableArray<MemberId> Voters = [One, Two, Three];
    private static readonly Membership Members = new(Voters.Select(v => new Member(v, $"{v}", MemberRole.Voter)));
    private static readonly Term Term = new(1);
    private static readonly ServiceReach All = new(4, 4, false), Some = new(4, 1, false), Doubt = new(4, 0, false), None = new(4, 0, true);
    private static readonly ReplicaFitness Good = With(All, All), Outdated = Good with { IsCurrent = false, IsOutdated = true };

    private readonly Cluster _cluster = Cluster.Bootstrapped(
        null, Cluster.Service("web", 80, "192.0.2.1"), Cluster.Service("db", 5432, "192.0.2.1"));
    private readonly AddressLeases _leases;
    private readonly Dictionary<MemberId, ReplicaFitness> _fitness = Voters.ToDictionary(v => v, _ => Good);
    private readonly Dictionary<MemberId, HeldAddresses> _replicas = Voters.ToDictionary(v => v, v => new HeldAddresses(v, v.Value));
    private TimeSpan _now = TimeSpan.FromSeconds(100);

    public ReplicaFitnessTests()
    {
        _leases = new AddressLeases
        {
            FitnessOf = member => _fitness.GetValueOrDefault(member, ReplicaFitness.Unknown),
            IntroducedNetworks = () => ClusterNetworks.None,
        };
        _leases.BecomeLeader(Term, _now);
        Run(One, Two, Three);
        HolderOf(Vip).Should().Be(One);
    }

    public static TheoryData<string> Names => [.. Cases.Keys];

    private static Dictionary<string, (ReplicaFitness Holder, ReplicaFitness Other, bool Moves)> Cases => new(StringComparer.Ordinal)
    {
        ["the holder reaches no node"] = (With(None, None), Good, true),
        ["it reaches none of one service"] = (With(All, None), Good, true),
        ["the other reaches a few of that service"] = (With(All, None), With(All, Some), true),
        ["its disk is full"] = (Outdated, Good, true),
        ["it still has a node that was drained"] = (Outdated, Good with { Services = Good.Services.Remove("db") }, true),
        ["the other is outdated, but reaches the nodes"] = (With(None, None), Outdated, true),
        ["the fault is new"] = (With(Doubt, Doubt), Good, false),
        ["it reaches fewer nodes"] = (With(Some, Some), Good, false),
        ["nobody reaches the nodes"] = (With(None, None), With(None, None), false),
        ["the other has just lost them too"] = (With(None, None), With(Doubt, Doubt), false),
        ["the other lacks the other service"] = (With(All, None), With(None, All), false),
        ["the other serves the other service worse"] = (With(All, None), With(Some, All), false),
        ["the other is not ready"] = (With(None, None), Good with { TakesAddresses = false }, false),
        ["the other does not say"] = (With(None, None), ReplicaFitness.Unknown, false),
        ["both disks are full"] = (Outdated, Outdated, false),
        ["the other disk has just failed too"] = (Outdated, Good with { IsCurrent = false }, false),
        ["the other is further behind"] = (Outdated, Good with { TableIndex = new LogIndex(6) }, false),
        ["the other is up to date, but reaches no node"] = (Outdated, With(None, None), false),
        ["the holder is only behind, as with a slow disk"] = (Good with { TableIndex = new LogIndex(1) }, Good, false),
    };

    [Theory]
    [MemberData(nameof(Names))]
    [Trait("Category", "Extended")]
    public void Address_HolderHasAFault_MovesOnceIfTheOtherServesItBetter(string name)
    {
        (_fitness[One], _fitness[Two], bool moves) = Cases[name];
        _fitness[Three] = Good with { TakesAddresses = false };
        _fitness[Two].Replaces(_fitness[One], ["web", "db"]).Should().Be(moves);

        Run(One, Two, Three);
        HolderOf(Vip).Should().Be(moves ? Two : One);

        LogIndex index = _cluster.State.AppliedIndex;
        Run(One, Two, Three);
        _fitness[One] = Good;
        _fitness[Two] = Good;
        Run(One, Two, Three);
        _cluster.State.AppliedIndex.Should().Be(index, "the address neither flaps nor returns");
    }

    [Fact]
    public void Outdoes_ABlockedPath_OnlyAfterItsOwnProbes()
    {
        ServiceReach probed = new(1, 1, IsUnreached: false), blocked = new(1, 0, IsUnreached: false) { IsBlocked = true };

        probed.Outdoes(blocked).Should().BeTrue();
        (probed with { Span = ProbeSpan.Empty }).Outdoes(blocked).Should().BeFalse();
    }

    [Fact]
    public void StillReplaces_AnOutdatedHolder_NotIfOnlyThatHasRoutesToTheClients()
    {
        IPAddress address = IPAddress.Parse("192.0.2.1"), client = IPAddress.Parse("198.51.100.1");
        ReplicaFitness ready = ReplicaFitness.Unknown with { TakesAddresses = true };
        ReplicaFitness holder = ready with { IsOutdated = true, Addresses = ready.Addresses.Add(address, new() { HasRoutes = true }) };
        ReplicaFitness unrouted = ready with { Addresses = ready.Addresses.Add(address, new() { Unrouted = client }) };

        ready.StillReplaces(holder, [], address).Should().BeTrue();
        unrouted.StillReplaces(holder, [], address).Should().BeFalse();
    }

    [Fact]
    public void ReplacesSourceOf_AHolderThatReachesNothing_AlsoByAServiceThatItLacks()
    {
        ReplicaFitness ready = ReplicaFitness.Unknown with { TakesAddresses = true };
        ReplicaFitness holder = ready with { Services = ready.Services.Add("old", new(1, 0, IsUnreached: true)) };

        (ready with { Services = ready.Services.Add("new", new(1, 1, IsUnreached: false)) }).ReplacesSourceOf(holder).Should().BeTrue();
    }

    [Fact]
    public void Replaces_AnyTwoReplicas_NeverHoldsForBoth()
    {
        ServiceReach[] reaches = [All, Some, Doubt, None];
        AddressAccess[] links =
        [
            default, new() { HearsOnly = Neighbourhood.Nobody }, new() { ToGateway = new(FrameSizes.All, FrameSizes.None) },
            .. from toGateway in (string[])["sound", "lossy", "mtu"]
               from toNodes in (string[])["sound", "lossy", "mtu", "unknown"]
               select new AddressAccess { Hears = Neighbourhood.Gateway, ToGateway = Link(toGateway), ToNodes = Link(toNodes) },
        ];
        ReplicaFitness[] all =
        [
            .. from web in reaches
               from db in reaches
               from disk in Enumerable.Range(0, 3)
               from access in web == db && web != Some ? links : [default]
               select With(web, db) with { IsCurrent = disk == 0, IsOutdated = disk == 2, Addresses = Good.Addresses.Add(Vip, access) },
        ];

        (from one in all from other in all where Yields(one, other) && Yields(other, one) select (one, other)).Should().BeEmpty();

        static bool Yields(ReplicaFitness holder, ReplicaFitness to) =>
            to.Replaces(holder, ["web", "db"]) || to.StillReplaces(holder, ["web", "db"]);
    }

    /// <summary>A replica of the last release ignores the losses, and withdraws for its disk.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void StillReplaces_ALossyReplica_OnlyWhileTheDiskWorks(bool isOutdated)
    {
        ReplicaFitness lossy = Good with { Addresses = Good.Addresses.Add(Vip, new() { ToGateway = Link("lossy") }) };

        (Good with { IsOutdated = isOutdated }).StillReplaces(lossy, ["web"], Vip).Should().Be(!isOutdated);
    }

    /// <summary>Each pair of words is the link to the gateway and that to the nodes.</summary>
    [Theory]
    [InlineData("sound sound", "lossy sound", true)]
    [InlineData("sound sound", "sound mtu", true)]
    [InlineData("sound sound", "mtu mtu", true)]
    [InlineData("unknown sound", "unknown lossy", true)]
    [InlineData("sound unknown", "lossy unknown", true)]
    [InlineData("sound unknown", "lossy sound", false)]
    [InlineData("sound lossy", "lossy sound", false)]
    [InlineData("lossy sound", "sound mtu", false)]
    [InlineData("sound mtu", "sound lossy", false)]
    [InlineData("sound sound", "unknown unknown", false)]
    public void Replaces_ForItsLinks_OnlyIfOneIsBetterAndNoneIsWorse(string candidate, string holder, bool expected)
    {
        Having(candidate).Replaces(Having(holder), ["web"], Vip).Should().Be(expected);

        static ReplicaFitness Having(string links) => Good with
        {
            Addresses = Good.Addresses.Add(Vip, new() { ToGateway = Link(links.Split(' ')[0]), ToNodes = Link(links.Split(' ')[1]) }),
        };
    }

    [Fact]
    public void IsLeased_TheHolderAsksNoMore_EndsWithItsLease()
    {
        _leases.IsLeased(Vip, _now).Should().BeTrue();
        _leases.IsLeased(Vip, _now + TimeSpan.FromSeconds(1)).Should().BeFalse();
        _leases.IsLeased(Source, _now).Should().BeFalse();
    }

    [Fact]
    public void Address_OnlyAnotherServiceIsUnreached_Stays()
    {
        _fitness[One] = Good with { Services = Good.Services.Add("mail", None) };
        _fitness[Two] = Good with { Services = Good.Services.Add("mail", All) };

        Run(One, Two, Three);

        HolderOf(Vip).Should().Be(One);
    }

    /// <summary>The next assignment might not be committed, and nobody would have the address.</summary>
    [Fact]
    public void Address_NoQuorumCanWrite_Stays()
    {
        _fitness[One] = _fitness[Three] = Outdated;

        Run(One, Two, Three);

        HolderOf(Vip).Should().Be(One);
    }

    [Fact]
    public void Holder_Fails_TheFittestTakesOverAndTheLastOneKeepsTheAddress()
    {
        _fitness[Two] = With(None, None);

        Run(moves: false, Two, Three);
        HolderOf(Vip).Should().Be(Three);

        Run(Two);
        HolderOf(Vip).Should().Be(Two);
        _replicas[Two].Until(IpKey.Of(Vip)).Should().BeGreaterThan(_now);
    }

    [Fact]
    public void Move_ToAReplicaThatWouldLoseTheAddress_Waits()
    {
        _fitness[Two] = With(None, None);
        _cluster.Apply(new MoveAddress(Vip, Two)).IsOk.Should().BeTrue();

        Run(moves: false, One, Two, Three);

        HolderOf(Vip).Should().Be(One);
    }

    [Fact]
    public void Source_ItsReplicaReachesNoNode_IsElsewhereUntilOneAnswersReliably()
    {
        _cluster.Apply(new SetSourceAddresses(One, [Source])).IsOk.Should().BeTrue();
        _fitness[One] = With(All, None);
        Run(One, Two, Three);
        HolderOf(Source).Should().Be(One, "it still serves one service");

        _fitness[One] = With(None, None);
        Run(One, Two, Three);
        MemberId other = HolderOf(Source);
        other.Should().NotBe(One);

        _cluster.Apply(new MoveAddress(Source, One)).IsOk.Should().BeTrue();
        _fitness[One] = With(Doubt, Doubt);
        Run(One, Two, Three);
        HolderOf(Source).Should().Be(other);

        _fitness[One] = Good;
        Run(One, Two, Three);
        HolderOf(Source).Should().Be(One);
    }

    [Fact]
    public void Source_ItsReplicaAndTheHolderReachNoNode_DoesNotGoBackAndForth()
    {
        _cluster.Apply(new SetSourceAddresses(One, [Source])).IsOk.Should().BeTrue();
        Run(One, Two, Three);
        _fitness[One] = With(None, None);
        Run(One, Two, Three);
        AddressAssignment away = _cluster.State.Addresses[IpKey.Of(Source)];

        _fitness[away.Holder] = With(Doubt, Doubt);
        _cluster.Apply(new MoveAddress(Source, One)).IsOk.Should().BeTrue();
        Run(One, Two, Three);

        _cluster.State.Addresses[IpKey.Of(Source)].Epoch.Should().Be(away.Epoch);
    }

    [Fact]
    public void Addresses_OfAFailedHolder_AvoidAReplicaThatHasJustLostItsNodes()
    {
        _cluster.Apply(new SetSourceAddresses(One, [Source])).IsOk.Should().BeTrue();
        Run(One, Two, Three);

        _fitness[Two] = With(Doubt, Doubt);
        Run(Two, Three);

        (HolderOf(Vip), HolderOf(Source)).Should().Be((Three, Three));
    }

    [Theory]
    [InlineData(0, 0, 0, 0, true)]
    [InlineData(0, 0, 2, 0, true)]
    [InlineData(0, 0, 2, 1, false)]
    [InlineData(2, 0, 0, 0, true)]
    [InlineData(2, 1, 4, 2, true)]
    [InlineData(2, 1, 4, 3, false)]
    public void Replaces_OutdatedHolder_NeedsAsLargeAShareOfNodes(int probed, int answering, int ofHolder, int toHolder, bool replaces)
    {
        ReplicaFitness none = ReplicaFitness.Unknown with { TakesAddresses = true };
        ReplicaFitness holder = none with { IsOutdated = true, Services = none.Services.Add("web", new(ofHolder, toHolder, false)) };
        ReplicaFitness other = none with { IsCurrent = true, Services = none.Services.Add("web", new(probed, answering, false)) };

        other.Replaces(holder, ["web"]).Should().Be(replaces);
        (other with { IsCurrent = false }).Replaces(holder, ["web"]).Should().BeFalse();
        (other with { TakesAddresses = false }).Replaces(holder, ["web"]).Should().BeFalse();
        other.Replaces(holder with { TableIndex = new LogIndex(1) }, ["web"]).Should().BeFalse();
    }

    /// <summary>A replica is a list of the services that it reaches (+) or not (-), and of its faults.</summary>
    [Theory]
    [InlineData("+a", "-a", true, true)]
    [InlineData("+a stopping", "-a", false, false)]
    [InlineData("+a", "+a", false, false)]
    [InlineData("+a", "", false, false)]
    [InlineData("-a", "-a", false, false)]
    [InlineData("+a", "+a outdated", true, false)]
    [InlineData("+a outdated", "+a outdated", false, false)]
    [InlineData("+a -b", "-a -b", true, true)]
    [InlineData("+a -b", "-a +b", false, false)]
    [InlineData("+a", "-a +b", true, false)]
    [InlineData("+a outdated", "-a +b", false, false)]
    public void StillReplaces_AfterATakeover_HoldsWhileTheOtherServesWorse(string one, string other, bool keepsAddress, bool keepsSource)
    {
        Read(one).StillReplaces(Read(other), ["a", "b"]).Should().Be(keepsAddress);
        Read(one).ReplacesSourceOf(Read(other), hasReplaced: true).Should().Be(keepsSource);

        static ReplicaFitness Read(string text) => ReplicaFitness.Unknown with
        {
            TakesAddresses = !text.Contains("stopping", StringComparison.Ordinal),
            IsOutdated = text.Contains("outdated", StringComparison.Ordinal),
            Services = text.Split(' ').Where(word => word.Length == 2)
                .ToImmutableSortedDictionary(word => word[1..], word => new ServiceReach(1, word[0] == '+' ? 1 : 0, IsUnreached: false)),
        };
    }

    /// <summary>The earlier probes of the second replica have passed, but it may have lost the nodes too, or run 0.5.0.</summary>
    [Fact]
    public void Compared_HolderHasLostItsNodes_BothAddressesGoToTheReplicaThatHasReachedThem()
    {
        _cluster.Apply(new SetSourceAddresses(One, [Source])).IsOk.Should().BeTrue();
        Run(One, Two, Three);

        _leases.Compared(One, Loss(Three), _now).Should().BeTrue();
        Run(One, Two, Three);

        (HolderOf(Vip), HolderOf(Source)).Should().Be((Three, Three));
    }

    [Theory]
    [InlineData("one silent node")]
    [InlineData("an answer")]
    [InlineData("no other replica")]
    [InlineData("only itself")]
    [InlineData("other services")]
    [InlineData("the other reports a fault")]
    [InlineData("the other takes nothing")]
    [InlineData("a further service is worse there")]
    [InlineData("no quorum can write")]
    [InlineData("a new leader")]
    public void Compared_EvidenceIsMissing_TheAddressStays(string cause)
    {
        ReachComparison comparison = cause switch
        {
            "one silent node" => Loss(Three) with { SilentNodes = 1 },
            "an answer" => Loss(Three) with { HearsNoNode = false },
            "no other replica" => Loss(),
            "only itself" => Loss(One),
            "other services" => Loss(Three) with { Services = ["mail"] },
            "a further service is worse there" => Loss(Three) with { Services = ["web"] },
            _ => Loss(Three),
        };
        (_fitness[Two], _fitness[Three]) = cause switch
        {
            "the other reports a fault" => (Good, With(Doubt, Doubt)),
            "the other takes nothing" => (Good, Good with { TakesAddresses = false }),
            "a further service is worse there" => (Good, With(All, Some)),
            "no quorum can write" => (Good with { IsCurrent = false }, Good with { IsCurrent = false }),
            _ => (Good, Good),
        };

        _leases.Compared(One, comparison, _now);
        if (cause == "a new leader")
            _leases.BecomeLeader(Term, _now);
        Run(One, Two, Three);

        HolderOf(Vip).Should().Be(One);
    }

    [Fact]
    public void Compared_HolderHasReportedTheLossBefore_ItsReportStillCounts()
    {
        (_fitness[One], _fitness[Three]) = (With(None, None), Good with { TakesAddresses = false });

        _leases.Compared(One, Loss(Three), _now).Should().BeTrue();
        Run(One, Two, Three);

        HolderOf(Vip).Should().Be(Two);
    }

    [Fact]
    public void Compared_OneServiceWasNotProbed_TheSourceStays()
    {
        _cluster.Apply(new SetSourceAddresses(One, [Source])).IsOk.Should().BeTrue();
        Run(One, Two, Three);

        _leases.Compared(One, Loss(Three) with { Services = ["web"] }, _now);
        Run(One, Two, Three);

        (HolderOf(Vip), HolderOf(Source)).Should().Be((Three, One));
    }

    [Fact]
    public void Compared_ItsOwnReportsFollow_OnlyTheSourceReturnsWhenANodeAnswers()
    {
        _cluster.Apply(new SetSourceAddresses(One, [Source])).IsOk.Should().BeTrue();
        Run(One, Two, Three);
        _leases.Compared(One, Loss(Three), _now);
        Run(One, Two, Three);
        _cluster.Apply(new MoveAddress(Source, One)).IsOk.Should().BeTrue();
        Run(One, Two, Three);
        HolderOf(Source).Should().Be(Three, "its report is from before the loss");

        _fitness[One] = With(Doubt, Doubt);
        Run(One, Two, Three);
        Run(One, Two, Three);
        HolderOf(Source).Should().Be(Three);

        _fitness[One] = Good;
        Run(One, Two, Three);
        (HolderOf(Vip), HolderOf(Source)).Should().Be((Three, One));
    }

    [Theory]
    [InlineData(14, false)]
    [InlineData(15, true)]
    public void Compared_ReplicaHasLostItsNodesBefore_CountsOnlyAfterAPause(int seconds, bool counts)
    {
        TimeSpan later = _now + TimeSpan.FromSeconds(seconds);
        _leases.Compared(One, Loss(Three), _now).Should().BeTrue();

        _leases.Compared(Three, Loss(One), later).Should().Be(counts, "the address would go back");
        _leases.Compared(One, Loss(Two), later).Should().Be(counts, "its source address would leave again");
    }

    private static ReachComparison Loss(params MemberId[] better) => new(
        SilentNodes: 2, HearsNoNode: true, ["web", "db"], better.ToImmutableDictionary(m => m, _ => ImmutableArray.Create("web", "db")));

    private static LinkQuality Link(string kind) => kind switch
    {
        "sound" => new(FrameSizes.None, FrameSizes.All),
        "lossy" => new(FrameSizes.Small, FrameSizes.None),
        "mtu" => new(FrameSizes.Large, FrameSizes.Small),
        _ => default,
    };

    private static ReplicaFitness With(ServiceReach web, ServiceReach db) => new(
        TakesAddresses: true, IsCurrent: true, IsOutdated: false,
        ImmutableSortedDictionary<string, ServiceReach>.Empty.Add("web", web).Add("db", db), new LogIndex(7));

    private MemberId HolderOf(IPAddress address) => _cluster.State.Addresses[IpKey.Of(address)].Holder;

    private void Run(params MemberId[] asking) => Run(moves: true, asking);

    /// <summary>These replicas ask in turn for two seconds. No address ever has two holders.</summary>
    private void Run(bool moves, params MemberId[] asking)
    {
        for (TimeSpan end = _now + TimeSpan.FromSeconds(2); _now < end; _now += FailoverTime.Default.Interval)
        {
            foreach (MemberId member in asking)
            {
                LeaseRequest request = _replicas[member].Ask(true, Term, null);
                _replicas[member].Answered(request, _leases.Answer(Term, _cluster.State, request, _now)!, _now);
                foreach (AssignAddress decided in _leases.Decide(_cluster.State, () => Members, _now))
                    _cluster.Apply(decided);
                foreach (MoveAddress move in moves ? _leases.FindBetterHolders(_cluster.State, () => Members, _now) : [])
                    _cluster.Apply(move);
                _replicas.Values.SelectMany(r => r.All).Where(h => h.Until > _now).Should().OnlyHaveUniqueItems(h => h.Address.Address);
            }
        }
    }
}
