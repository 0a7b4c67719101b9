using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.Decisions.Serving;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Services;

namespace GaleLb.State.Tests.Serving;

/// <summary>Replica 1 of three has worked for some time. Then it observes something else.</summary>
public sealed class ServingStateTests
{
    private static readonly MemberId Self = new(1), Second = new(2), Third = new(3);
    private static readonly IPAddress Vip = IPAddress.Parse("192.0.2.1");
    private static readonly ServiceReach Reached = new(2, 2, IsUnreached: false);
    private static readonly ServiceReach Blocked = new(2, 0, IsUnreached: false) { IsBlocked = true };
    private static readonly ServiceReach Unreached = Blocked with { IsUnreached = true };
    private static readonly Membership Members =
        new([.. new[] { Self, Second, Third }.Select(id => new Member(id, $"r{id.Value}", MemberRole.Voter))]);
    private static readonly ClusterState State = CreateState();
    private static readonly ImmutableSortedDictionary<string, ServiceRecord> EmptyWeb =
        State.Services.SetItem("web", State.Services["web"] with { Ring = null });

    private static readonly Dictionary<string, ServingSetup> Setups = new(StringComparer.Ordinal)
    {
        ["none"] = new(Self, AddressMode.Fixed),
        ["arp"] = new(Self, AddressMode.Leased) { HasSources = true },
        ["bgp"] = new(Self, AddressMode.Routed),
        ["sources"] = new(Self, AddressMode.Routed) { HasSources = true },
        ["racks"] = new(Self, AddressMode.Routed) { HasSources = true, AnnouncesSources = true },
        ["witness"] = new(Self, AddressMode.Routed) { IsWitness = true },
    };

    private static readonly SortedDictionary<string, Func<ServingFacts, ServingFacts>> Events = new(StringComparer.Ordinal)
    {
        ["no table"] = facts => facts with { Local = facts.Local with { Obstacle = "no table" } },
        ["no link"] = facts => facts with { Local = facts.Local with { HasLink = false } },
        ["no session"] = facts => facts with { Local = facts.Local with { Session = BgpSession.Missing } },
        ["no daemon"] = facts => facts with { Local = facts.Local with { Session = BgpSession.NoDaemon } },
        ["other port"] = facts => facts with { Local = facts.Local with { Session = BgpSession.Possible } },
        ["2 has a session"] = facts => Change(facts, Second, other => other with { HasSession = true }),
        ["earlier clients"] = facts => WithClient(facts, idle: facts.Now - TimeSpan.FromSeconds(5)),
        ["kept"] = facts => facts with { Local = facts.Local with { Sources = SourceUse.Kept } },
        ["claimed"] = facts => facts with { Local = facts.Local with { Sources = SourceUse.Absent } },
        ["no copies"] = facts => facts with { Local = facts.Local with { Copies = new() { IsSilent = true, NatSenders = [default] } } },
        ["copies pending"] = facts => facts with
        {
            Local = facts.Local with { Copies = new() { NatSenders = [new(IsReachable: true, IsComplete: false, TimeSpan.Zero)] } },
        },
        ["direct copies pending"] = facts => facts with
        {
            Local = facts.Local with { Copies = new() { DirectSenders = [new(IsReachable: true, IsComplete: false, TimeSpan.Zero)] } },
        },
        ["disk full"] = facts => facts with { HasDiskFailed = true },
        ["2 is ahead"] = facts => Change(facts, Second, other => other with { TableIndex = new LogIndex(9) }),
        ["stops"] = facts => facts with { IsStopping = true },
        ["no leader"] = facts => facts with { HasLeader = false },
        ["others stopped"] = facts => facts with { RulesOutAnotherQuorum = true },
        ["alone"] = facts => facts with { Others = facts.Others.Clear(), Calls = [] },
        ["drained"] = facts => facts with { State = facts.State with { DrainedMembers = [Self] } },
        ["no nodes"] = facts => facts with { Paths = new() { Services = Fitness(Unreached).Services, HearsNoNode = true } },
        ["no answers"] = facts => facts with { Paths = facts.Paths with { HearsNoNode = true } },
        ["empty table"] = facts => facts with
        {
            State = facts.State with { Services = EmptyWeb },
            Paths = new() { Services = ReplicaFitness.Unknown.Services },
        },
        ["blocked"] = facts => facts with { Paths = new() { Services = Fitness(Blocked).Services } },
        ["clients"] = facts => WithClient(facts, idle: TimeSpan.FromSeconds(2)),
        ["a client"] = facts => WithClient(facts, idle: TimeSpan.Zero),
        ["given away"] = facts => facts with { State = WithSourceAt(facts.State, Second) },
        ["others idle"] = facts => Change(Change(facts, Second, Idle), Third, Idle),
        ["others leaderless"] = facts => Change(Change(facts, Second, Leaderless), Third, Leaderless),
        ["2 relayed"] = facts => facts with { Calls = facts.Calls.Remove(Second) },
        ["2 cannot call"] = facts => Change(facts, Second, other => other with { Calls = [Third] }),
        ["2 is old"] = facts => Change(facts, Second, other => other with { Calls = [], Rank = null }),
        ["2 is a witness"] = facts => Change(facts, Second, other => other with { IsWitness = true }),
        ["2 no nodes"] = facts => Change(facts, Second, other => other with { Services = Fitness(Unreached).Services }),
        ["3 no nodes"] = facts => Change(facts, Third, other => other with { Services = Fitness(Unreached).Services }),
        ["3 no session"] = facts => Change(facts, Third, other => other with { LacksSession = true }),
        ["3 no gateway"] = facts => Change(
            facts, Third, other => other with { Addresses = other.Addresses.SetItem(Vip, new() { HearsOnly = Neighbourhood.Nobody }) }),
    };

    /// <param name="outcome">Whether it is ready, takes clients in the eyes of the others, and offers the address to its daemon.</param>
    [Theory]
    [InlineData("none", "", "ready takes")]
    [InlineData("none", "no link", "takes")]
    [InlineData("none", "no table", "")]
    [InlineData("witness", "", "ready")]
    [InlineData("arp", "", "ready takes")]
    [InlineData("arp", "no link", "")]
    [InlineData("arp", "stops", "ready")]
    [InlineData("arp", "no copies", "ready takes")]
    [InlineData("arp", "no copies, no leader", "")]
    [InlineData("arp", "no copies, no leader, others stopped", "")]
    [InlineData("bgp", "", "ready takes offers")]
    [InlineData("bgp", "no table", "")]
    [InlineData("bgp", "no session", "ready offers")]
    [InlineData("bgp", "no daemon", "ready takes offers")]
    [InlineData("bgp", "no daemon, 2 has a session", "ready offers")]
    [InlineData("bgp", "other port", "ready takes offers")]
    [InlineData("bgp", "other port, 2 has a session", "ready offers")]
    [InlineData("bgp", "other port, 2 has a session, earlier clients", "ready offers")]
    [InlineData("bgp", "no daemon, 2 has a session, a client", "ready takes offers")]
    [InlineData("bgp", "no nodes", "ready takes")]
    [InlineData("bgp", "no nodes, others idle", "ready takes offers")]
    [InlineData("bgp", "no nodes, 2 no nodes, 3 no nodes", "ready takes offers")]
    [InlineData("bgp", "no nodes, 2 relayed, 3 no nodes", "ready takes")]
    [InlineData("bgp", "alone, no leader, no copies", "ready takes offers")]
    [InlineData("bgp", "alone, no leader, no nodes", "ready takes")]
    [InlineData("bgp", "alone, no leader, no nodes, others stopped", "ready takes offers")]
    [InlineData("bgp", "alone, no leader, blocked", "ready takes offers")]
    [InlineData("bgp", "drained", "ready")]
    [InlineData("bgp", "drained, others idle", "ready takes offers")]
    [InlineData("sources", "no session", "ready offers")]
    [InlineData("sources", "claimed", "ready")]
    [InlineData("sources", "kept", "ready takes offers")]
    [InlineData("sources", "kept, given away", "ready")]
    [InlineData("sources", "kept, no leader", "ready")]
    [InlineData("sources", "kept, no leader, others leaderless", "ready takes offers")]
    [InlineData("sources", "kept, no leader, others idle", "ready takes offers")]
    [InlineData("sources", "kept, no leader, others idle, blocked", "ready takes")]
    [InlineData("sources", "no leader, others idle, blocked", "ready takes offers")]
    [InlineData("sources", "kept, no leader, no copies", "")]
    [InlineData("sources", "kept, no leader, no copies, alone, others stopped", "ready takes offers")]
    [InlineData("racks", "kept, no leader, no copies, alone, others stopped", "")]
    [InlineData("racks", "no session", "")]
    [InlineData("racks", "no daemon, 2 has a session", "ready offers")]
    [InlineData("racks", "no session, others idle", "ready offers")]
    [InlineData("racks", "no session, clients", "ready offers")]
    public void Decision_AfterSomeSeconds_IsAsInTheTable(string setup, string events, string outcome)
    {
        ServingState state = Run(Run(new(Setups[setup]), "", 0, 5), events, 5, 10);

        (string Word, bool Holds)[] parts =
            [("ready", state.Decision.Unready is null), ("takes", state.View.Own.TakesAddresses), ("offers", Offers(state))];
        string.Join(' ', parts.Where(part => part.Holds).Select(part => part.Word)).Should().Be(outcome);
    }

    [Theory]
    [InlineData("", LeaderRank.Best)]
    [InlineData("alone", LeaderRank.Best)]
    [InlineData("no nodes, 3 no nodes", LeaderRank.Best)]
    [InlineData("2 is old", LeaderRank.Best)]
    [InlineData("2 relayed, 2 is a witness", LeaderRank.Best)]
    [InlineData("2 relayed", LeaderRank.MissesBalancer)]
    [InlineData("2 cannot call", LeaderRank.MissesBalancer)]
    [InlineData("2 relayed, no nodes", LeaderRank.MissesBalancer)]
    [InlineData("2 relayed, 3 no nodes", LeaderRank.MissesBalancer)]
    [InlineData("2 relayed, no nodes, 2 no nodes, 3 no nodes", LeaderRank.MissesBalancer)]
    [InlineData("2 relayed, no nodes, 3 no nodes", LeaderRank.MissesOnlyServer)]
    [InlineData("2 relayed, no session, 3 no gateway", LeaderRank.MissesOnlyServer)]
    [InlineData("2 relayed, no nodes, 3 no session", LeaderRank.MissesOnlyServer)]
    public void Rank_ByTheBalancersOutOfReach_IsAsInTheTable(string events, LeaderRank rank)
    {
        ServingState state = Run(new(Setups["arp"]), events, 0, 1);

        (state.Decision.Rank, state.View.Own.Rank).Should().Be((rank, rank));
        (state.Decision.RankReason?.Contains("the balancer r2", StringComparison.Ordinal) == true).Should().Be(rank != LeaderRank.Best);
    }

    [Theory]
    [InlineData("no table")]
    [InlineData("no link")]
    public void Start_BeforeAnyOtherReplicaIsKnown_StillWaitsForTheirFlows(string obstacle)
    {
        ServingState state = Run(Run(new(Setups["arp"]), $"{obstacle}, alone", 0, 1), "copies pending", 1, 30);

        state.Decision.Unready.Should().Contain("waits for the L4 connections");
        Run(state, "", 30, 31).Decision.Unready.Should().BeNull();
    }

    [Theory]
    [InlineData(0, 4, true)]
    [InlineData(0, 5, false)]
    [InlineData(2, 6, true)]
    public void Routes_LeasesOfSourcesAreMissingBesideALeader_OutlastAnElection(int extension, int seconds, bool offers)
    {
        ServingState working = Run(new(Setups["sources"] with { Extension = TimeSpan.FromSeconds(extension) }), "", 0, 5);

        Offers(Run(working, "kept, no leader", 5, 5 + seconds)).Should().Be(offers);
    }

    [Theory]
    [InlineData("empty table, alone, no leader", 15, true)]
    [InlineData("empty table, alone, no leader", 16, false)]
    [InlineData("empty table, alone, no leader, others stopped", 60, true)]
    [InlineData("empty table", 60, true)]
    [InlineData("alone, no leader", 60, true)]
    public void Routes_TableHasNoNodesAndAMajorityMayKnowBetter_OutlastOnlyElections(string events, int seconds, bool offers)
    {
        ServingState state = Run(Run(new(Setups["bgp"]), "", 0, 5), events, 5, 5 + seconds);

        Offers(state).Should().Be(offers);
        Offers(Run(state, "empty table", 5 + seconds, 6 + seconds)).Should().BeTrue("a leader is back");
    }

    [Theory]
    [InlineData("bgp", "alone, no leader, no nodes", true)]
    [InlineData("bgp", "alone, no leader", false)]
    [InlineData("bgp", "no nodes", false)]
    [InlineData("sources", "alone, no leader, no nodes", false)]
    public void Resets_WhileThePrivateNetworkIsLostAndForSomeTimeAfterwards_PauseWithoutCopies(string setup, string events, bool pauses)
    {
        ServingState state = Run(Run(new(Setups[setup]), "", 0, 5), events, 5, 60);
        state.Decision.PausesResets.Should().Be(pauses);

        (Run(state, "", 60, 74).Decision.PausesResets, Run(state, "", 60, 76).Decision.PausesResets).Should().Be((pauses, false));
    }

    /// <summary>Another replica withdraws its routes as soon as its probes have failed. Those of this one may take much longer.</summary>
    [Fact]
    public void Resets_PrivateNetworkIsLostAndOwnProbesAreSlow_PauseBeforeAnotherReplicaCanWithdraw()
    {
        ServingState state = Run(Run(new(Setups["bgp"]), "", 0, 5), "alone, no leader", 5, 10);

        for (int second = 10; second < 90; second++)
        {
            state.Decision.PausesResets.Should().BeTrue($"{second - 5} s have passed");
            state = Run(state, second < 25 ? "alone, no leader" : "alone, no leader, no answers", second, second + 1);
        }
    }

    /// <summary>The clients of a replica that is gone should learn of that at once.</summary>
    [Theory]
    [InlineData("no leader", 3)]
    [InlineData("no leader, no answers", 3)]
    [InlineData("alone, no leader, others stopped", 10)]
    public void Resets_DuringAnElectionOrAfterTheOthersHaveStopped_GoOn(string events, int seconds) =>
        Run(Run(new(Setups["bgp"]), "", 0, 5), events, 5, 5 + seconds).Decision.PausesResets.Should().BeFalse();

    [Fact]
    public void Next_RandomSequences_KeepsItsInvariantsAndForgetsEveryFault()
    {
        for (int seed = 1; seed <= 200; seed++)
        {
            Random random = new(seed);
            ServingSetup setup = Setups[random.GetItems<string>(["none", "arp", "bgp", "sources", "racks"], 1)[0]];
            ServingState state = new(setup);
            for (int second = 0; second < 20; second++)
            {
                string events = string.Join(", ", Events.Keys.Where(_ => random.Next(8) == 0));
                ServingState next = Run(state, events, second, second + 1);
                Describe(Run(state, events, second, second + 1)).Should().Be(Describe(next), "a step changes no former state");
                state = next;
                ServingDecision decision = state.Decision;
                bool hasReason = (decision.Unready ?? decision.Unrouted) is not null || decision.Withheld.ContainsKey(Vip);
                Offers(state).Should().Be(!hasReason, "seed {0} has a reason exactly while it offers nothing: {1}", seed, events);
            }

            Describe(Run(state, "", 20, 40)).Should().Be(Describe(Run(new(setup), "", 0, 5)), "seed {0} has no fault left", seed);
        }
    }

    [Fact]
    public void Start_AnotherReplicaStillSendsItsDirectFlows_WaitsForSomeSeconds()
    {
        ServingState state = Run(new(Setups["arp"]), "direct copies pending", 0, 4);

        state.Decision.Unready.Should().Contain("waits for the L2 and L3 connections");
        Run(state, "direct copies pending", 4, 6).Decision.Unready.Should().BeNull();
    }

    [Fact]
    public void Unfitness_DiskTakesNoWrites_SaysSoUntilItHasCaughtUp()
    {
        ServingState state = Run(Run(new(Setups["bgp"]), "", 0, 5), "disk full", 5, 7);
        Offers(state).Should().BeTrue();

        state = Run(state, "disk full", 7, 20);
        state.Decision.Unfitness.Should().Contain("its disk takes no writes");
        Offers(Run(state, "", 20, 29)).Should().BeFalse();
        Offers(Run(state, "2 is ahead", 20, 40)).Should().BeFalse();
        Offers(Run(state, "", 20, 31)).Should().BeTrue();
    }

    private static ClusterState CreateState()
    {
        Cluster cluster = Cluster.BootstrappedAt(ClusterState.StateVersionMax, null, Cluster.Service("web", 80, $"{Vip}")).WithRoutable(2);
        cluster.Apply(new SetSourceAddresses(Self, [IPAddress.Parse("10.9.0.51")])).IsOk.Should().BeTrue();
        return WithSourceAt(cluster.State, Self);
    }

    private static ClusterState WithSourceAt(ClusterState state, MemberId holder)
    {
        var source = state.Addresses.Single();
        return state with { Addresses = state.Addresses.SetItem(source.Key, source.Value with { Holder = holder }) };
    }

    private static bool Offers(ServingState state) => state.Decision.Routes is [{ IsOffered: true }];

    private static string Describe(ServingState state) =>
        $"{state.Decision with { Routes = null }} {Offers(state)} {state.Decision.Withheld.Count} {state.View.Own.TakesAddresses}";

    private static ReplicaFitness Idle(ReplicaFitness other) => other with { TakesAddresses = false };

    private static ReplicaFitness Leaderless(ReplicaFitness other) => other with { IsCurrent = false };

    private static ReplicaFitness Fitness(ServiceReach web) =>
        new(TakesAddresses: true, IsCurrent: true, IsOutdated: false, ReplicaFitness.Unknown.Services.Add("web", web), LogIndex.Zero)
        {
            Rank = LeaderRank.Best,
            Calls = [Self, Second, Third],
        };

    private static ServingFacts Change(ServingFacts facts, MemberId member, Func<ReplicaFitness, ReplicaFitness> change) =>
        facts.Others.TryGetValue(member, out ReplicaFitness? other)
            ? facts with { Others = facts.Others.SetItem(member, change(other)) }
            : facts;

    private static ServingFacts WithClient(ServingFacts facts, TimeSpan idle) =>
        facts with { Paths = facts.Paths with { Addresses = facts.Paths.Addresses.SetItem(Vip, new() { Idle = idle }) } };

    /// <summary>Runs four rounds in each of some seconds. The announcer does what the round before has decided.</summary>
    private static ServingState Run(ServingState state, string events, int from, int until)
    {
        for (int round = 4 * from; round < 4 * until; round++)
        {
            ServingFacts facts = new(TimeSpan.FromMilliseconds(250 * round), State, Members)
            {
                HasLeader = true,
                Local = new()
                {
                    Sources = state.Setup.HasSources ? SourceUse.Leased : SourceUse.Absent,
                    IsAnnouncing = state.Decision.Unrouted is null,
                },
                Paths = new() { Services = Fitness(Reached).Services },
                Others = FitnessView.Empty.Others.Add(Second, Fitness(Reached)).Add(Third, Fitness(Reached)),
                Calls = [Second, Third],
            };
            state = state.Next(events.Split(", ", StringSplitOptions.RemoveEmptyEntries).Aggregate(facts, (so, name) => Events[name](so)));
        }

        return state;
    }
}
