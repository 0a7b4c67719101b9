using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Probes;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Paths;
using static GaleLb.DataPlane.Probes.ProbeAnswer;
using static GaleLb.LoadBalancer.Tests.Paths.WatchedPaths;

namespace GaleLb.LoadBalancer.Tests.Paths;

/// <summary>A holder and a standby watch their paths, and get each other's reports a round later.</summary>
[Trait("Category", "Extended")]
public sealed class ComparisonTests : IAsyncLifetime
{
    private static readonly Handshakes Stumbling = new(Begun: 4, Repeated: 4, Answered: 2, Completed: 1);

    private WatchedPaths Holder { get; set; } = new(nodes: 20, failover: AddressFailover.Arp) { HeldAddresses = [Address] };

    private WatchedPaths Standby { get; } = new(nodes: 20, failover: AddressFailover.Arp);

    private bool Moves => Standby.Fitness.Replaces(Holder.Fitness, ["web"], Address);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Holder.DisposeAsync();
        await Standby.DisposeAsync();
    }

    [Theory]
    [InlineData("nodes", 10, "node_unreached")]
    [InlineData("source", 16, "source_blocked")]
    [InlineData("vlan", 10, "public_side_silent")]
    [InlineData("gateway", 10, "public_side_silent")]
    [InlineData("route", 6, "no_route_to_client")]
    [InlineData("loss", 18, "link_lossy")]
    [InlineData("mtu", 18, "link_lossy")]
    public async Task Address_OfAHolderWithAFault_StaysAwayUntilItsRepair(string fault, int seconds, string code)
    {
        await RunAsync(12);

        Break(Holder, fault);
        Holder.Clients = _ => Repeating with { Answered = fault == "route" ? 4 : 0 };
        await RunAsync(seconds);
        Moves.Should().BeTrue();
        Standby.Fitness.ReplacesSourceOf(Holder.Fitness).Should().Be(fault == "nodes", "a blocked source is needed for the probes");

        Holder.Clients = _ => default;
        (await RunAsync(120)).Should().Equal(true);
        Holder.Fitness.IsImpaired.Should().BeTrue();
        Standby.Fitness.StillReplaces(Holder.Fitness, ["web"], Address).Should().BeTrue();
        Holder.Monitor.Findings.Select(finding => finding.Code).Distinct().Should().Equal(code);
        Standby.Found.Should().BeEmpty();

        Break(Holder, "nothing");
        await RunAsync(40);
        Standby.Fitness.StillReplaces(Holder.Fitness, ["web"], Address).Should().BeFalse();
        Holder.Found.Should().BeEmpty();
    }

    [Theory]
    [InlineData("nodes")]
    [InlineData("source")]
    [InlineData("vlan")]
    [InlineData("gateway")]
    [InlineData("route")]
    public async Task Address_WhenAllFailAndRecoverAlike_NeverMoves(string fault)
    {
        await RunAsync(12);
        for (int seconds = 60; seconds < 100; seconds += 6)
        {
            Break(Holder, fault);
            Break(Standby, fault);
            Holder.Clients = _ => Repeating with { Answered = 4 };
            (await RunAsync(seconds)).Should().Equal(false);
            Holder.Found.Should().NotBeEmpty();

            Break(Holder, "nothing");
            Break(Standby, "nothing");
            Holder.Clients = _ => default;
            (await RunAsync(seconds)).Should().Equal(false);
        }
    }

    [Theory]
    [InlineData("nothing", "route", true)]
    [InlineData("route", "route", false)]
    [InlineData("nothing", "nothing", false)]
    public async Task Address_WhoseClientsRepeatNoSyn_LeavesOnlyAHolderThatHasLostItsDefaultRoute(string before, string after, bool moves)
    {
        Break(Holder, before);
        await RunAsync(12);

        Break(Holder, after);
        Holder.Clients = _ => Repeating with { Answered = 4, Repeated = 0 };
        await RunAsync(8);

        Moves.Should().Be(moves);
        Holder.Monitor.Findings.Any(finding => finding.Message.Contains("no default route", StringComparison.Ordinal)).Should().Be(moves);
    }

    [Theory]
    [InlineData("gateway", "public_side_silent")]
    [InlineData("route", "no_route_to_client")]
    public async Task Address_WhoseOnlySuccessesAreInItsSubnet_Leaves(string fault, string code)
    {
        Holder.Clients = _ => Succeeding;
        await RunAsync(12);

        Break(Holder, fault);
        Holder.Client = Peer;
        int arriving = fault == "route" ? 5 : 1;
        Holder.Clients = node => node == 1 ? new(Begun: arriving, Answered: arriving, Completed: 1) : default;
        await RunAsync(14);

        Moves.Should().BeTrue();
        Holder.Found.Should().Equal(code);
    }

    /// <summary>These replicas have no source addresses, so a move ends connections.</summary>
    [Theory]
    [InlineData("gateway", true)]
    [InlineData("loss", false)]
    public async Task Address_WhoseClientsDoNotNoticeAFault_StaysWithARisk(string fault, bool areNear)
    {
        (Holder.Client, Holder.Clients) = (areNear ? Peer : Holder.Client, _ => Succeeding);
        await RunAsync(24);

        Break(Holder, fault);

        (await RunAsync(60)).Should().Equal(false);
        Holder.Monitor.Findings.Select(finding => finding.Severity).Should().Equal(Severity.Risk);
    }

    [Theory]
    [InlineData("loss")]
    [InlineData("mtu")]
    public async Task Gateway_ThatNeverAnswersSomeQuestionsOfAnyReplica_IsNoFault(string fault)
    {
        Break(Holder, fault);
        Break(Standby, fault);

        (await RunAsync(60)).Should().Equal(false);
        (Holder.Fitness.IsImpaired, Holder.Found.Any()).Should().Be((false, false));
    }

    [Theory]
    [InlineData("loss")]
    [InlineData("mtu")]
    public async Task Routes_OfALossyReplica_ReturnOnlyWhenTheOtherIsNoBetter(string fault)
    {
        await RunAsync(24);
        Break(Holder, fault);
        await RunAsync(20);

        Break(Standby, "vlan");
        await RunAsync(2);
        Standby.Fitness.StillReplaces(Holder.Fitness, ["web"], Address).Should().BeTrue();

        await RunAsync(10);
        Standby.Fitness.StillReplaces(Holder.Fitness, ["web"], Address).Should().BeFalse();
    }

    [Fact]
    public async Task Address_OfAHolderThatMissesEchoes_LeavesOnceClientsKeepStumblingAndStaysAway()
    {
        Holder.Clients = _ => Succeeding;
        await RunAsync(24);
        Break(Holder, "private loss");
        (await RunAsync(40)).Should().Equal(false);
        Holder.Found.Should().BeEmpty();

        foreach (Handshakes clients in (Handshakes[])[Stumbling, Succeeding, Stumbling, default, new(Begun: 100)])
        {
            Holder.Clients = _ => clients;
            (await RunAsync(6)).Should().Equal(false);
        }

        Holder.Clients = _ => Stumbling;
        await RunAsync(2);
        Holder.Clients = _ => default;

        (await RunAsync(20)).Should().Equal(true);
        Holder.Monitor.Findings.Should().ContainSingle().Which.Message.Should().StartWith("the link to the nodes loses many frames");
    }

    /// <summary>The handshakes of the clients succeed, so no probe would be due for minutes.</summary>
    [Theory]
    [InlineData("private mtu", true)]
    [InlineData("large echoes", false)]
    public async Task Address_OfAHolderThatMissesLargeEchoes_LeavesIfProbesAgree(string fault, bool leaves)
    {
        Holder.Clients = _ => Succeeding;
        await RunAsync(24);
        Holder.Sent.Clear();

        Break(Holder, fault);
        await RunAsync(18);

        (await RunAsync(60)).Should().Equal(leaves);
        Holder.Found.Contains("link_lossy").Should().Be(leaves);
        if (!leaves)
            Holder.Sent.CountBy(probe => probe.Node).Select(node => node.Value).Should().Equal(1, 1, 1, 1);
    }

    /// <param name="first">The small echoes that n1 misses in each round, and likewise for the others.</param>
    [Theory]
    [InlineData(2, 2, true)]
    [InlineData(3, 2, true)]
    [InlineData(0, 2, false)]
    [InlineData(2, 0, false)]
    [InlineData(3, 3, false)]
    public async Task Link_ToTheNodes_LosesOnlyWhatAllNodesThatStillAnswerMiss(int first, int others, bool loses)
    {
        await RunAsync(24);

        Holder.Clients = _ => Stumbling;
        Holder.Misses = node => (node == 1 ? first : others, false);

        (await RunAsync(20)).Contains(true).Should().Be(loses);
    }

    [Theory]
    [InlineData("loss")]
    [InlineData("private mtu")]
    public async Task Address_OfAFloodedHolderThatLosesFrames_Stays(string fault)
    {
        await RunAsync(24);

        Holder.OtherPackets = 1_000_000;
        Break(Holder, fault);

        (await RunAsync(60)).Should().Equal(false);
    }

    [Fact]
    public async Task Address_OfAHolderWithoutNodes_AlsoGoesToAReplicaWithALossyLink()
    {
        await RunAsync(24);
        Break(Standby, "loss");
        await RunAsync(20);

        Break(Holder, "nodes");
        await RunAsync(30);

        Moves.Should().BeTrue();
        Holder.Fitness.Replaces(Standby.Fitness, ["web"], Address).Should().BeFalse();
    }

    [Fact]
    public async Task Address_WhoseClientsFailWhileProbesPass_Stays()
    {
        (Holder.Clients, Standby.Clients) = (_ => Repeating, _ => Succeeding);

        (await RunAsync(60)).Should().Equal(false);
    }

    [Theory]
    [InlineData("nodes")]
    [InlineData("vlan")]
    public async Task Address_WhoseClientsSucceedWhileProbesFail_Stays(string fault)
    {
        Holder.Clients = _ => Succeeding;
        Break(Holder, fault);

        (await RunAsync(60)).Should().Equal(false);
        Holder.Found.Should().BeEmpty();
    }

    [Fact]
    public async Task Holder_WithoutItsSourceAddress_FindsThatItHasRecovered()
    {
        Break(Holder, "nodes");
        await RunAsync(20);
        Holder.Sources = [];
        await RunAsync(60);
        Holder.Fitness.Services["web"].Should().Match<ServiceReach>(reach => reach.IsUnreached && reach.Probed == 8);

        Break(Holder, "nothing");
        await RunAsync(40);

        Standby.Fitness.ReplacesSourceOf(Holder.Fitness, hasReplaced: true).Should().BeFalse();
    }

    [Theory]
    [InlineData(AddressFailover.Arp, false, false)]
    [InlineData(AddressFailover.Arp, true, true)]
    [InlineData(AddressFailover.Bgp, true, false)]
    public async Task PublicSide_ThatNeverAnswered_CountsOnlyIfItAnswersAnother(AddressFailover failover, bool elsewhere, bool counts)
    {
        await Holder.DisposeAsync();
        Holder = new(failover: failover) { Hears = _ => false };
        Standby.Hears = _ => elsewhere;

        await RunAsync(100);

        (Moves, Holder.Found.Any(), Standby.Found.Any()).Should().Be((counts, counts, false));
    }

    [Fact]
    public async Task PublicSide_WithoutAGatewayAndOtherReplicas_IsNoFault()
    {
        Holder.Gateways = [];
        await Holder.RunAsync();

        Break(Holder, "vlan");

        (await Holder.RunAsync()).Should().BeEmpty();
    }

    [Theory]
    [InlineData(false, "address_filtered")]
    [InlineData(true, null)]
    public async Task Gateway_ThatIgnoresTheServiceAddress_IsNamedUnlessClientsHaveSucceeded(bool succeed, string? found)
    {
        (Holder.Hears, Holder.Clients) = (question => !question.From.Equals(Address), _ => succeed ? Succeeding : default);
        await RunAsync(20);
        Holder.Clients = _ => default;

        (await RunAsync(60)).Should().Equal(false);
        Holder.Found.SingleOrDefault().Should().Be(found);
        Holder.HeldAddresses = [];
        (await Holder.RunAsync()).Should().BeEmpty();
    }

    [Fact]
    public async Task Clients_ThatKeepArrivingAtAFormerHolder_AreNamedAndMakeTheHolderAnnounce()
    {
        Standby.Strays = 1;
        await RunAsync(4);
        (Standby.Found.Any(), Holder.Announcements).Should().Be((false, 0));

        await RunAsync(6);
        (Standby.Found.Single(), Holder.Announcements).Should().Be(("router_stale", 2));
        Standby.Fitness.Addresses[Address].Idle.Should().BeNull();

        Standby.Strays = 0;
        await RunAsync(16);
        Standby.Found.Should().BeEmpty();
    }

    [Fact]
    public async Task Path_ThatClientsConfirm_IsProbedWhenAnotherReplicaSuspectsIt()
    {
        Holder.Clients = _ => Succeeding;
        await RunAsync(2);

        Holder.Answers = Standby.Answers = probe => probe is { Node.Value: 1, PaddedForMss: >= 1460 } ? Silent : Accepted;
        await RunAsync(20);

        Holder.Found.Should().Equal("mtu_too_small n1");
    }

    [Theory]
    [InlineData("vlan")]
    [InlineData("route")]
    public async Task Address_WhoseNewHolderMissesOneAnswer_DoesNotReturn(string fault)
    {
        Break(Holder, fault);
        Holder.Clients = _ => Repeating with { Answered = 4 };
        await RunAsync(20);
        Holder.Clients = _ => default;
        await RunAsync(60);

        Break(Standby, "vlan");
        (await RunAsync(2)).Should().Equal(true);
        Break(Standby, "nothing");
        (await RunAsync(20)).Should().Equal(true);
    }

    [Fact]
    public async Task Standby_WhoseProbesTheHoldersClientsRefute_CanTakeOver()
    {
        Break(Holder, "source");
        Break(Standby, "source");
        Holder.Clients = _ => Succeeding;
        await RunAsync(60);

        Standby.Fitness.Replaces(Holder.Fitness with { IsOutdated = true }, ["web"], Address).Should().BeTrue();
    }

    [Theory]
    [InlineData("nodes", false)]
    [InlineData("nothing", true)]
    public async Task Holder_ReportsALossSinceTheLastProbe_IsReplacedOnlyAfterANewProbe(string fault, bool moves)
    {
        await Standby.RunAsync(18);
        ReplicaFitness old = Standby.Fitness with { Services = Standby.Fitness.Services.SetItem("web", new(8, 0, IsUnreached: true)) };
        Standby.Fitness.Replaces(old, ["web"]).Should().BeFalse();

        Break(Standby, fault);
        Standby.Hear(old);
        await Standby.RunAsync(2);

        Standby.Fitness.Replaces(old, ["web"]).Should().Be(moves);
    }

    private static void Break(WatchedPaths replica, string fault)
    {
        replica.Answers = probe => fault == "nodes" || (fault == "source" && probe.Source is not null) ? Silent : Accepted;
        replica.Hears = question => fault switch
        {
            "gateway" => question.Target.Equals(Peer),
            "loss" => question.Number < 3,
            "mtu" => !question.IsLarge,
            _ => fault != "vlan",
        };
        replica.Misses = _ => (fault == "private loss" ? 2 : 0, fault is "private loss" or "private mtu" or "large echoes");
        if (fault == "private mtu")
            replica.Answers = probe => probe.PaddedForMss > 1_000 ? Silent : Accepted;
        replica.Obstacle = fault == "route" ? "no route" : null;
    }

    /// <summary>Returns whether the address would move in either direction, for all rounds.</summary>
    private async Task<HashSet<bool>> RunAsync(int seconds)
    {
        HashSet<bool> moves = [];
        for (int passed = 0; passed < seconds; passed += 2)
        {
            await Holder.RunAsync(2);
            await Standby.RunAsync(2);
            Tell(Holder, Standby);
            Tell(Standby, Holder);
            moves.Add(Moves || Holder.Fitness.Replaces(Standby.Fitness, ["web"], Address));
        }

        return moves;

        static void Tell(WatchedPaths from, WatchedPaths to)
        {
            (ReplicaFitness fitness, PathVerdict[] verdicts) = (from.Fitness, [.. from.Latest.Verdicts]);
            to.Hear(fitness, verdicts);
        }
    }
}
