using GaleLb.DataPlane.Probes;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;
using static GaleLb.LoadBalancer.Tests.Paths.WatchedPaths;
using static GaleLb.State.Forwarding.ForwardingMode;

namespace GaleLb.LoadBalancer.Tests.Paths;

public sealed class TrafficFindingTests
{
    [Theory]
    [InlineData(L4, 0, 0, null, "node_silent n1")]
    [InlineData(L4, 0, 4, null, "port_closed n1")]
    [InlineData(L4, 4, 0, "no route", "no_route_to_client")]
    [InlineData(L4, 4, 0, null, "client_silent")]
    [InlineData(L3, 0, 0, null, "client_silent n1")]
    public async Task Round_AllClientsFail_SaysWhereUntilOneSucceeds(
        ForwardingMode mode, int answered, int refused, string? obstacle, string found)
    {
        await using WatchedPaths paths = new(mode, nodes: 1) { Clients = _ => Succeeding, Obstacle = obstacle };
        await paths.RunAsync();

        paths.Clients = _ => Repeating with { Answered = answered, Refused = refused };
        (await paths.RunAsync(14)).Should().BeEmpty();
        (await paths.RunAsync(2)).Should().Equal(found);
        paths.Verdicts.Should().BeEmpty();

        paths.Clients = _ => Succeeding;
        (await paths.RunAsync()).Should().BeEmpty();
    }

    [Theory]
    [InlineData(null, null)]
    [InlineData("no route", "no_route_to_client")]
    public async Task Round_ClientsFailBriefly_IsAFindingOnlyIfTheKernelShowsWhy(string? obstacle, string? found)
    {
        await using WatchedPaths paths = new() { Clients = _ => Repeating with { Answered = 4 }, Obstacle = obstacle };

        (await paths.RunAsync(2)).SingleOrDefault().Should().Be(found);
    }

    [Theory]
    [InlineData(2, 0, 0, "client_silent n1")]
    [InlineData(2, 1, 0, null)]
    [InlineData(2, 0, 1, null)]
    [InlineData(1000, 0, 0, null)]
    public async Task Round_SynsAreNotRepeated_IsAFindingOnlyIfNothingElseComes(int begun, int completed, int otherPackets, string? found)
    {
        await using WatchedPaths paths = new(L2, nodes: 1) { Clients = _ => new(begun, Completed: completed), OtherPackets = otherPackets };

        (await paths.RunAsync()).SingleOrDefault().Should().Be(found);
        paths.Clients = _ => default;
        await paths.RunAsync(30);
        paths.Found.Should().BeEmpty();
    }

    [Fact]
    public async Task Round_OneSynAfterAScanWithResets_FindsNothing()
    {
        await using WatchedPaths paths = new(L2, nodes: 1) { Clients = _ => new(10), OtherPackets = 10 };
        await paths.RunAsync(2);
        (paths.Clients, paths.OtherPackets) = (_ => default, 0);
        await paths.RunAsync(16);

        paths.Clients = _ => new(1);

        (await paths.RunAsync(2)).Should().BeEmpty();
    }

    [Fact]
    public async Task Round_RouteIsRepaired_FindsNoOtherCauseForTheEarlierFailures()
    {
        await using WatchedPaths paths = new() { Clients = _ => Repeating with { Answered = 4 }, Obstacle = "no route" };
        (await paths.RunAsync()).Should().Equal("no_route_to_client");

        (paths.Obstacle, paths.Clients) = (null, _ => default);

        (await paths.RunAsync()).Should().BeEmpty();
    }

    [Fact]
    public async Task Round_FailingClientsGiveUp_EndsTheFinding()
    {
        await using WatchedPaths paths = new(nodes: 1, hasSourceNat: false) { Clients = _ => Repeating };
        await paths.RunAsync();
        paths.Monitor.Findings.Should().ContainSingle().Which.Message.Should().Contain("source_nat");

        paths.Clients = _ => default;
        await paths.RunAsync(30);

        paths.Found.Should().BeEmpty();
    }

    [Theory]
    [InlineData(L4, HashPolicy.Source, "node_silent n1")]
    [InlineData(L2, HashPolicy.FiveTuple, "client_silent n1")]
    [InlineData(L2, HashPolicy.Source, null)]
    public async Task Round_ClientsOfOneNodeFail_NamesItUnlessOneSenderCanCauseThat(ForwardingMode mode, HashPolicy hash, string? found)
    {
        await using WatchedPaths paths = new(mode, web => web with { Hash = hash }) { Clients = n => n == 1 ? Repeating : Succeeding };

        (await paths.RunAsync()).SingleOrDefault().Should().Be(found);
        paths.Verdicts.Should().BeEmpty();
    }

    [Theory]
    [InlineData(L4, 1000, 0, false)]
    [InlineData(L2, 1000, 20, false)]
    [InlineData(L2, 1, 1000, false)]
    [InlineData(L4, 1000, 1000, true)]
    [InlineData(L2, 1000, 1000, true)]
    public async Task Round_FloodOrScan_FindsNothingAndConfirmsNoProbe(ForwardingMode mode, int begun, int repeated, bool hasClients)
    {
        Handshakes flood = new(begun, repeated, Answered: mode == L4 ? begun : 0);
        await using WatchedPaths paths = new(mode)
        {
            Clients = node => hasClients && node == 3 ? flood.Plus(Succeeding) : flood,
            Obstacle = "no route",
        };
        (await paths.RunAsync(120)).Should().BeEmpty();

        paths.BreakFirst();
        await paths.RunAsync();

        paths.Verdicts.Should().Equal("Fails n1");
    }

    [Theory]
    [InlineData(null, 0, 0, "")]
    [InlineData(CheckType.Udp, 0, 0, "")]
    [InlineData(CheckType.Dns, 0, 0, "node_silent n1, node_silent n2")]
    [InlineData(null, 4, 0, "node_silent n1")]
    [InlineData(null, 0, 1, "port_closed n1")]
    public async Task Round_DatagramsWithoutAnswers_AreAFaultOnlyIfAnswersAreExpected(
        CheckType? check, int answersOfSecond, int refusalsOfFirst, string found)
    {
        ServiceCheck? asking = check is { } type ? new ServiceCheck { Type = type } : null;
        await using WatchedPaths paths = new(L4, web => Udp(web) with { HealthCheck = asking }, nodes: 2)
        {
            Clients = node => node == 1 ? new Handshakes(4, Refused: refusalsOfFirst) : new Handshakes(4, Answered: answersOfSecond),
        };

        string.Join(", ", await paths.RunAsync()).Should().Be(found);
    }

    [Fact]
    public async Task Round_AnsweredDatagramsCannotLeave_SaysSoUntilTheyCan()
    {
        await using WatchedPaths paths = new(L4, Udp) { Clients = _ => new Handshakes(4, Answered: 4), Obstacle = "no route" };
        (await paths.RunAsync(8)).Should().BeEmpty();
        (await paths.RunAsync(2)).Should().Equal("no_route_to_client");

        paths.Obstacle = null;

        (await paths.RunAsync()).Should().BeEmpty();
    }

    [Fact]
    public async Task Round_AStraySynEveryTwoSeconds_FindsNothing()
    {
        await using WatchedPaths paths = new(nodes: 1) { Clients = _ => new(Begun: 1, Answered: 1), OtherPackets = 0 };

        (await paths.RunAsync(120)).Should().BeEmpty();
    }

    [Fact]
    public async Task Round_OneClientThatNeverSucceeded_IsNoFaultUntilASecondOneFails()
    {
        await using WatchedPaths paths = new(L2, nodes: 1) { Clients = _ => Succeeding };
        await paths.RunAsync(2);

        (paths.Client, paths.Clients) = (Peer, _ => Repeating);
        (await paths.RunAsync(120)).Should().BeEmpty();

        paths.Client = Gateway;
        (await paths.RunAsync(2)).Should().Equal("client_silent n1");
    }

    [Fact]
    public async Task Round_DatagramsWereRefusedOnlyAtFirst_NamesTheSilence()
    {
        await using WatchedPaths paths = new(L4, Udp) { Clients = node => node == 1 ? new(Begun: 8, Refused: 8) : Succeeding };
        await paths.RunAsync(2);

        paths.Clients = node => node == 1 ? new(Begun: 8) : Succeeding;

        (await paths.RunAsync()).Should().Equal("node_silent n1");
    }

    [Theory]
    [InlineData(Protocol.Tcp)]
    [InlineData(Protocol.Udp)]
    public async Task Round_AfterTheLastClient_ReportsItsAge(Protocol protocol)
    {
        await using WatchedPaths paths = new(L2, web => web with { Protocol = protocol }) { OtherPackets = 0 };
        await paths.RunAsync(4);
        paths.Fitness.Addresses.Should().BeEmpty();

        (paths.Clients, paths.OtherPackets) = (_ => protocol == Protocol.Tcp ? Succeeding : default, 1);
        await paths.RunAsync(2);
        (paths.Clients, paths.OtherPackets) = (_ => default, 0);
        await paths.RunAsync(100);

        paths.Fitness.Addresses[Address].Idle.Should().Be(TimeSpan.FromSeconds(100));
    }
}
