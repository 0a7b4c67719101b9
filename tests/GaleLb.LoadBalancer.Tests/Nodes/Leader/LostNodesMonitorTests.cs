using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Consensus;
using GaleLb.DataPlane.Probes;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Nodes.Leader;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Tests.Paths;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Nodes.Leader;

/// <summary>A follower has lost the nodes of the services "web" and "web2", unless a test says otherwise. Its leader has not.</summary>
public sealed class LostNodesMonitorTests : IAsyncLifetime
{
    private readonly WatchedPaths _paths = new(failover: AddressFailover.Arp, services: 2);
    private readonly ManualTime _probeTime = new();
    private readonly ConcurrentQueue<string> _steps = [];
    private readonly ConcurrentQueue<ReachComparison> _reports = [];
    private ImmutableArray<string> _silent = ["n1", "n2"];
    private Func<IPEndPoint, ProbeAnswer> _connect = _ => ProbeAnswer.Silent;
    private Func<ConnectRequest, ConnectResponse> _answer = request => new ConnectResponse { Served = { request.Compared } };
    private PeerDouble _leader = null!;
    private NodeSide _side = null!;
    private LostNodesMonitor _monitor = null!;

    private IEnumerable<int> Answering => _paths.Fitness.Services.Values.Select(reach => reach.Answering);

    public async Task InitializeAsync()
    {
        await _paths.RunAsync();
        _paths.Answers = _ => ProbeAnswer.Silent;
        _leader = await PeerDouble.StartAsync(new MemberId(0x22));
        _leader.Called = request =>
        {
            _steps.Enqueue(request is ConnectRequest ? "others" : "report");
            if (request is ConnectRequest connect)
                return _answer(connect);
            _reports.Enqueue(FitnessCodec.ReadLost(((UnansweredReport)request).Lost));
            return new UnansweredResponse();
        };
        _side = await NodeSide.LinkedToAsync(_leader);
        (_side.Replica.Role, _side.Replica.Follows) = (RaftRole.Follower, _leader.Id);
        ReachProber prober = _paths.ProberOf(Connect, _probeTime);
        _monitor = new LostNodesMonitor(
            _side.Replica, _side.Network, _side.Modules.Addresses.Leader, _ => _silent, _paths.Monitor, prober, SurveyOf(prober),
            _side.Time, NullLogger<LostNodesMonitor>.Instance);

        ProbeAnswer Connect(IPEndPoint endpoint)
        {
            if (endpoint.Equals(IPEndPoint.Parse("10.0.0.1:8080")))
                _steps.Enqueue("own");
            return _connect(endpoint);
        }
    }

    public async Task DisposeAsync()
    {
        await _monitor.DisposeAsync();
        await _side.DisposeAsync();
        await _leader.DisposeAsync();
        await _paths.DisposeAsync();
    }

    [Fact]
    public async Task Round_OnlyThisReplicaGetsNoAnswer_ProbesBeforeAndAfterTheOthersAndReports()
    {
        await RoundAsync();

        _steps.Should().Equal("own", "own", "others", "own", "report");
        _reports.Should().ContainSingle().Which.FindBetter().Should().Equal(_leader.Id);
        _reports.Single().Services.Should().Equal("web", "web2");
    }

    [Fact]
    public async Task Round_HasLostItsNodes_CountsNoneAsAnsweringUntilItPassesAProbe()
    {
        Answering.Should().Equal(3, 3);

        await RoundAsync();
        Answering.Should().Equal(0, 0);

        _paths.Answers = _ => ProbeAnswer.Accepted;
        await _paths.RunAsync(2);
        Answering.Should().Equal(3, 3);
    }

    [Fact]
    public async Task Round_HasLostItsNodes_TheNextProbesKeepThatUp()
    {
        await RoundAsync();

        for (int round = 0; round < 5; round++)
        {
            await _paths.RunAsync(2);
            Answering.Should().Equal(0, 0);
        }

        _paths.Fitness.ReachesNothing.Should().BeTrue();
    }

    [Theory]
    [InlineData("one node is silent", "")]
    [InlineData("the silent nodes are not in use", "")]
    [InlineData("forged SYNs", "own")]
    [InlineData("the servers refuse", "own")]
    [InlineData("a firewall admits only clients", "own")]
    [InlineData("another service answers", "own own others")]
    [InlineData("the nodes have paused", "own own others own")]
    [InlineData("an L4 client is answered", "own own others own")]
    [InlineData("an L2 client connects", "own own others own")]
    [InlineData("the others reach nothing", "own own others own")]
    [InlineData("the others do not answer", "own own others own")]
    public async Task Round_EvidenceIsMissing_ReportsNothing(string cause, string steps)
    {
        Action arrange = cause switch
        {
            "one node is silent" => () => _silent = ["n1"],
            "the silent nodes are not in use" => () => _silent = ["n8", "n9"],
            "forged SYNs" => () => _connect = _ => ProbeAnswer.Accepted,
            "the servers refuse" => () => _connect = _ => ProbeAnswer.Refused,
            "a firewall admits only clients" => () => _paths.Answers = _ => ProbeAnswer.Accepted,
            "another service answers" => () => _connect = to => to.Port == 8082 ? ProbeAnswer.Accepted : ProbeAnswer.Silent,
            "the nodes have paused" => () => _connect = _ => _steps.Count > 3 ? ProbeAnswer.Accepted : ProbeAnswer.Silent,
            "an L4 client is answered" => () => _paths.Clients = node => new(Answered: node == 3 ? 1 : 0),
            "an L2 client connects" => () => _paths.Clients = node => new(Completed: node == 3 ? 1 : 0),
            "the others reach nothing" => () => _answer = _ => new ConnectResponse(),
            _ => () => _answer = _ => throw new RpcException(new Status(StatusCode.Unavailable, "")),
        };
        arrange();

        await RoundAsync();

        string.Join(' ', _steps).Should().Be(steps);
        Answering.Should().Equal(3, 3);
    }

    [Theory]
    [InlineData(ProbeAnswer.Silent, "0 1 3 7 15 31 63 95")]
    [InlineData(ProbeAnswer.Accepted, "0 5 15 35 67 99")]
    public async Task Round_NodesStillLookSilent_ComparesLessOftenUntilThatEnds(ProbeAnswer answer, string seconds)
    {
        _connect = _ => answer;

        (await RunAsync(100)).Should().Be(seconds);
        _silent = [];
        (await RunAsync(32)).Should().BeEmpty();
        _silent = ["n1", "n2"];
        (await RunAsync(100)).Should().Be(seconds);

        async Task<string> RunAsync(int length)
        {
            List<int> compared = [];
            for (int second = 0; second < length; second++)
            {
                _steps.Clear();
                await RoundAsync();
                if (!_steps.IsEmpty)
                    compared.Add(second);
                _side.Time.Advance(TimeSpan.FromSeconds(1));
            }

            return string.Join(' ', compared);
        }
    }

    [Theory]
    [InlineData(ProbeAnswer.Accepted, "web web2")]
    [InlineData(ProbeAnswer.Refused, "web2")]
    [InlineData(ProbeAnswer.Silent, "web2")]
    public async Task Connect_ForAnotherReplica_NamesTheServicesOfWhichEveryNodeAccepts(ProbeAnswer ofOneNode, string served)
    {
        IPEndPoint one = IPEndPoint.Parse("10.0.0.2:8080");
        ReachProber prober = _paths.ProberOf(to => to.Equals(one) ? ofOneNode : ProbeAnswer.Accepted, _probeTime);
        ConnectRequest request = new() { Compared = { "web", "web2", "unknown" } };

        string.Join(' ', (await SurveyOf(prober).ConnectHereAsync(request, CancellationToken.None)).Served).Should().Be(served);
        (await SurveyOf(null).ConnectHereAsync(request, CancellationToken.None)).Served.Should().BeEmpty("it takes no addresses");
    }

    [Fact]
    public void CountAnswers_BetweenTwoRounds_LeavesTheHandshakesToTheNextOne()
    {
        SharedHandshakes shared = new(_paths);
        _paths.Clients = node => node == 1 ? WatchedPaths.Repeating : default;
        shared.CountAnswers().Should().Be(0);
        _paths.Clients = node => node <= 2 ? WatchedPaths.Succeeding : default;

        ImmutableArray<PathHandshakes> taken = shared.Take();

        taken.Select(path => (path.Node, path.Counts)).Should().Equal(
            (new NodeIndex(1), WatchedPaths.Repeating.Plus(WatchedPaths.Succeeding)), (new NodeIndex(2), WatchedPaths.Succeeding));
        _paths.Clients = _ => default;
        shared.Take().Should().BeEmpty();
        shared.CountAnswers().Should().BePositive();
    }

    private ConnectSurvey SurveyOf(ReachProber? prober) => new(
        _side.Network, LifeDiagnosisTests.ProbeOf(_side.Tables.View.Table), new ScriptedPorts().DiagnosisOf(_side), prober, _side.Time,
        NullLogger<ConnectSurvey>.Instance);

    private async Task RoundAsync()
    {
        Task round = _monitor.RunOnceAsync(CancellationToken.None).AsTask();
        while (!round.IsCompleted)
        {
            await _probeTime.UntilAsync(() => round.IsCompleted || _probeTime.Pending > 0);
            _probeTime.Advance(ReachProber.Wait);
        }

        await round;
    }
}
