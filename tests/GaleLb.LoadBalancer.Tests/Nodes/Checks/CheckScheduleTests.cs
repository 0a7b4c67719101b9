using System.Net;
using GaleLb.Checks;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Nodes.Checks;

/// <summary>Tests when a follower checks the defined node "db", and which results it reports. No check opens a connection.</summary>
public sealed class CheckScheduleTests : IAsyncDisposable
{
    private static readonly NodeDefinition Db = new("db", IPAddress.Parse("127.0.0.21"), 0, 100, []);
    private static readonly CheckResult Refused = new(CheckOutcome.Failed, "refused");
    private static readonly ServiceDefinition Mail = new(
        "mail", [IPAddress.Parse("203.0.113.25")], 25, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 25)
    {
        HealthCheck = new ServiceCheck { Port = 9000 },
    };

    private readonly NodeSide _side = new();
    private readonly List<int> _ports = [];
    private Func<int, Task<CheckResult>> _result = _ => Task.FromResult(CheckResult.Passed);

    public CheckScheduleTests()
    {
        _side.Apply(new RaiseStateVersion(StateVersions.SafeDefaults - 1));
        _side.Apply(new DefineNode(Db));
        _side.Replica.Role = RaftRole.Follower;
        _side.Checks.Run = (target, _) =>
        {
            _ports.Add(target.EndPoint.Port);
            return _result(target.EndPoint.Port);
        };
    }

    public ValueTask DisposeAsync() => _side.DisposeAsync();

    [Theory]
    [InlineData(true, 1000, "passed")]
    [InlineData(false, 1000, null)]
    [InlineData(false, 0, "failed")]
    public async Task SlowResult_WhileThisReplicaIsDelayed_CountsOnlyIfItPasses(bool passes, int lagMs, string? shown)
    {
        _side.Environment.Lag = TimeSpan.FromMilliseconds(lagMs);
        _result = _ =>
        {
            _side.Time.Advance(TimeSpan.FromSeconds(2));
            return Task.FromResult(passes ? CheckResult.Passed : Refused);
        };

        await RunAsync(1);

        _side.Nodes.Checks.ListHere(new() { Service = "default", Nodes = { "db", "unknown" } }).Nodes.Values
            .Select(check => check.Outcome).SingleOrDefault().Should().Be(shown);
    }

    [Fact]
    public async Task Failure_WhileThisReplicaStops_IsNotReported()
    {
        _result = _ => Task.FromResult(Refused);

        await _side.Checker.RunOnceAsync(new CancellationToken(canceled: true));

        _side.Registry.TakeUnsent(1).Should().BeEmpty();
    }

    [Fact]
    public async Task Check_ThatHasNotEnded_IsNotRepeatedAndDelaysNoOther()
    {
        _side.Apply(new AddService(new("mail", [], 25, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 25)));
        _result = port => port == 25 ? new TaskCompletionSource<CheckResult>().Task : Task.FromResult(CheckResult.Passed);

        await RunAsync(3);

        _ports.Order().Should().Equal(25, 8080, 8080, 8080);
    }

    [Fact]
    public async Task Node_IsRemoved_IsNoLongerChecked()
    {
        await RunAsync(1);

        _side.Apply(new RemoveNode("db", Force: true));
        await RunAsync(2);

        _ports.Should().ContainSingle();
    }

    [Fact]
    public async Task Node_GetsAnotherPort_IsCheckedThere()
    {
        await RunAsync(1);

        _side.Apply(new DefineNode(Db with { Port = 9000 }));
        await RunAsync(1);

        _ports.Should().Equal(8080, 9000);
    }

    [Fact]
    public async Task Node_IsDefinedAgain_StartsWithoutResults()
    {
        await RunAsync(2);
        _side.Registry.TakeUnsent(1).Should().ContainSingle();

        _side.Apply(new RemoveNode("db", Force: true));
        _side.Apply(new DefineNode(Db));
        await RunAsync(1);

        _side.Registry.TakeUnsent(1).Should().BeEmpty("one success is not enough");
    }

    [Fact]
    public async Task Node_HasNotAnsweredClients_MustPassItsChecksFromTheStartOnce()
    {
        _side.Apply(new NodeRegister("other", LogIndex.Zero, NodeSide.Heartbeat("other", "127.0.0.22").Description, Serving: true));
        _side.Route("other");
        _side.Route("db");
        await RunAsync(2);

        _side.Apply(new NodeDown("db", _side.Node("db").LastChange, DownReason.Unanswered));
        await RunAsync(1);
        Failing().Should().Equal("default");

        _side.Apply(new SetNodeWeight("db", 50, Force: true));
        await RunAsync(1);
        Failing().Should().BeEmpty();
    }

    [Theory]
    [InlineData(true, 2)]
    [InlineData(false, 4)]
    public async Task Node_RefusesClientsButPassesAtAnotherPort_FailsUntilThePortOpensOrForHalfTheGrace(bool opens, int rounds)
    {
        await RefuseClientsAsync(Mail);
        await RunAsync(3);
        Failing().Should().Equal("mail");

        if (opens)
            _result = _ => Task.FromResult(CheckResult.Passed);
        await RunAsync(rounds);
        Failing().Should().BeEmpty();

        _ports.Clear();
        await RunAsync(1);
        _ports.Should().BeEquivalentTo([8080, 9000]);
    }

    [Theory]
    [InlineData(10_000, 2_000, 3)]
    [InlineData(30_000, 10_000, 5)]
    [InlineData(10_000, 5_000, 3)]
    [InlineData(10_000, 2_000, 7, Scheduler.First)]
    [InlineData(4_000, 2_000, 7)]
    [InlineData(0, 2_000, 7)]
    [InlineData(ServiceDefinition.Forever, 10_000, 7)]
    public async Task Node_RefusesOnlyTheReplicas_WaitsLessIfThatSavesConnections(
        long graceMs, long timeoutMs, int rounds, Scheduler scheduler = default)
    {
        ServiceCheck check = new() { Port = 9000, TimeoutMs = timeoutMs };
        await RefuseClientsAsync(Mail with { FlowGraceMs = graceMs, HealthCheck = check, Scheduler = scheduler });
        await RunAsync(rounds - 1);
        Failing().Should().Contain("mail");

        await RunAsync(1);
        Failing().Should().BeEmpty();
    }

    [Fact]
    public async Task Node_RefusesClientsWhileAnotherKeyChanges_StillFails()
    {
        await RefuseClientsAsync(Mail);
        await RunAsync(1);

        _side.Apply(new ReplaceService(Mail with { FlowGraceMs = 40_000 }));
        await RunAsync(3);

        Failing().Should().Equal("mail");
    }

    [Theory]
    [InlineData(8, true)]
    [InlineData(9, false)]
    public async Task Node_RefusesClients_IsTriedAtTheirPortOnlyWithFewServices(int services, bool isTried)
    {
        for (ushort port = 3; port <= services; port++)
            _side.Apply(new AddService(Mail with { Name = $"mail{port}", Port = port, Nodes = NodeSide.AllNodes }));
        await RefuseClientsAsync(Mail);
        await RunAsync(1);

        _ports.Contains(25).Should().Be(isTried);
    }

    [Fact]
    public async Task Node_RefusedClientsAtThePortOfItsCheck_GetsNoSecondConnection()
    {
        await RefuseClientsAsync(Mail);
        _ports.Clear();
        await RunAsync(1);

        _ports.Should().BeEquivalentTo([8080, 9000, 25]);
    }

    [Fact]
    public async Task Node_RefusesClientsAndTheServiceStopsUsingThatPort_ReturnsByItsCheck()
    {
        await RefuseClientsAsync(Mail);
        await RunAsync(1);

        _side.Apply(new ReplaceService(Mail with { Forwarding = ForwardingMode.L2 }));
        await RunAsync(2);

        Failing().Should().BeEmpty();
    }

    [Fact]
    public async Task Node_RefusesClientsAndThenOnlyItsCheck_ReturnsByTheFallback()
    {
        await RefuseClientsAsync(Mail with { HealthCheck = new ServiceCheck { Port = 9000, FallbackPort = 25 } });
        await RunAsync(2);
        Failing().Should().Equal("mail");

        _result = port => Task.FromResult(port == 9000 ? Refused with { IsRefusal = true } : CheckResult.Passed);
        await RunAsync(2);

        Failing().Should().BeEmpty();
    }

    [Theory]
    [InlineData(Protocol.Udp, ForwardingMode.L4, true)]
    [InlineData(Protocol.Tcp, ForwardingMode.L2, true)]
    [InlineData(Protocol.Tcp, ForwardingMode.L4, false)]
    public async Task Node_RefusesAtAPortThatIsNotForReplicas_ReturnsByItsCheck(Protocol protocol, ForwardingMode forwarding, bool probes)
    {
        await RefuseClientsAsync(Mail with { Protocol = protocol, Forwarding = forwarding, Probes = probes });
        await RunAsync(2);

        Failing().Should().BeEmpty();
        _ports.Should().Contain(9000).And.NotContain(25);
    }

    [Fact]
    public async Task RoutableNode_FailsItsFirstCheckOnThisReplica_StillServes()
    {
        _side.Route("db");
        _result = _ => Task.FromResult(Refused);

        await RunAsync(1);

        Failing().Should().BeEmpty();
    }

    /// <summary>The first three checks of a routable node fail after this time each.</summary>
    [Theory]
    [InlineData(0, new[] { 0, 200, 2200 })]
    [InlineData(1000, new[] { 0, 1000, 2000 })]
    public async Task RoutableNode_Fails_IsCheckedEarlyAndReportedAtOnce(int tookMs, int[] expected)
    {
        _side.Route("db");
        long start = _side.Time.GetTimestamp();
        List<int> begun = [];
        _result = _ =>
        {
            begun.Add((int)_side.Time.GetElapsedTime(start).TotalMilliseconds);
            _side.Time.Advance(TimeSpan.FromMilliseconds(tookMs));
            return Task.FromResult(Refused);
        };

        for (int round = 0; round < 100 && begun.Count < 3; round++)
        {
            int before = begun.Count;
            await _side.Checker.RunOnceAsync(CancellationToken.None);
            _side.Time.Advance(TimeSpan.FromMilliseconds(begun.Count == before ? 50 : 0));
        }

        begun.Should().Equal(expected);
        Failing().Should().Equal("default");
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public async Task Node_HasNotAnsweredClients_ReturnsByEarlyChecksUnlessItFlaps(int removals, bool fails)
    {
        _side.Apply(new NodeRegister("other", LogIndex.Zero, NodeSide.Heartbeat("other", "127.0.0.22").Description, Serving: true));
        _side.Route("other");
        _side.Route("db");
        await RunAsync(2);

        for (int removal = 1; removal <= removals; removal++)
        {
            if (removal > 1)
            {
                _side.Apply(new NodeReturned("db", _side.Node("db").LastChange));
                _side.Route("db");
                await _side.Checker.RunOnceAsync(CancellationToken.None);
            }

            _side.Apply(new NodeDown("db", _side.Node("db").LastChange, DownReason.Unanswered));
            for (int round = 0; round < 3; round++)
            {
                await _side.Checker.RunOnceAsync(CancellationToken.None);
                _side.Time.Advance(TimeSpan.FromMilliseconds(200));
            }
        }

        Failing().Contains("default").Should().Be(fails);
    }

    [Fact]
    public async Task Nodes_ReturnTogether_OnlySomeAreCheckedEarly()
    {
        for (int i = 0; i < NodeChecker.EarlyChecksMax + 20; i++)
            _side.Apply(new DefineNode(new($"a{i}", new IPAddress([127, 1, (byte)(i / 200), (byte)(1 + (i % 200))]), 0, 100, ["default"])));
        _result = _ => Task.FromResult(Refused);
        await RunAsync(2);
        _result = _ => Task.FromResult(CheckResult.Passed);
        await _side.Checker.RunOnceAsync(CancellationToken.None);
        _ports.Clear();

        _side.Time.Advance(TimeSpan.FromMilliseconds(200));
        await _side.Checker.RunOnceAsync(CancellationToken.None);

        _ports.Should().HaveCount(NodeChecker.EarlyChecksMax);
    }

    [Theory]
    [InlineData(2000, 1000, false)]
    [InlineData(2000, 100, true)]
    [InlineData(10, 1000, true)]
    public async Task Failure_AfterTheThreadOfChecksWasLate_CountsOnlyIfTheServerHadItsTime(int tookMs, int lateMs, bool counts)
    {
        long now = 0;
        _side.Checks.OwnDelay = new WorkDelay(() => now);
        _side.Checks.OwnDelay.Begin(now);
        _result = _ =>
        {
            now = lateMs;
            _side.Time.Advance(TimeSpan.FromMilliseconds(tookMs));
            return Task.FromResult(Refused);
        };

        await RunAsync(1);

        _side.Checker.FindLastResult("db", "default").HasValue.Should().Be(counts);
    }

    [Fact]
    public async Task Timeout_WhileThisReplicaStaysDelayed_CountsAfterALongerAttempt()
    {
        _side.Environment.Lag = TimeSpan.FromSeconds(1);
        List<int> seconds = [];
        _side.Checks.Run = (_, timeout) =>
        {
            for (seconds.Add(0); !timeout.IsCancellationRequested; seconds[^1]++)
                _side.Time.Advance(TimeSpan.FromSeconds(1));
            return Task.FromResult(new CheckResult(CheckOutcome.Unreached, "no answer"));
        };

        await RunAsync(2);

        seconds.Should().Equal(seconds[0], seconds[0] + 3);
        Failing().Should().Equal("default");
    }

    [Fact]
    public async Task Checker_IsStuck_ItsResultsCountLikeThoseOfAWitnessUntilItGoesOn()
    {
        await RunAsync(2);
        Abstains().Should().BeFalse();

        _side.Time.Advance(TimeSpan.FromSeconds(10));
        Abstains().Should().BeTrue();

        await RunAsync(1);
        Abstains().Should().BeFalse();

        bool Abstains() => _side.Registry.TakeUnsentWithDigest().Unsent.Single().Heartbeat.ForwardsNothing;
    }

    [Fact]
    public async Task Round_HasNoTimeForAllChecks_StretchesThoseOfTheLargeService()
    {
        _side.Apply(new AddService(new("mail", [], 25, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 25)));
        for (int i = 1; i <= 100; i++)
            _side.Apply(new DefineNode(new($"a{i}", IPAddress.Parse($"127.0.1.{i}"), 0, 100, ["default"])));
        await RunAsync(2);
        _ports.Clear();
        _result = _ =>
        {
            _side.Time.Advance(TimeSpan.FromMilliseconds(2));
            return Task.FromResult(CheckResult.Passed);
        };

        await RunAsync(3);

        _ports.CountBy(port => port).ToDictionary().Should().Equal(new Dictionary<int, int> { [25] = 3, [8080] = 45 });
    }

    [Fact]
    public void Queue_OfSeveralServices_BeginsWithWritersAndStarvesNobody()
    {
        CheckQueue<string> queue = new();
        Array.ForEach(["a1", "a2", "a3", "b1"], check => queue.Add(check[..1], check));
        Array.ForEach(["w1", "w2", "w3"], queue.AddOfWriter);

        queue.Take(3).Should().Equal("w1", "w2", "a1");
        queue.Take(9).Should().Equal("w3", "b1", "a2", "a3");
    }

    [Fact]
    public async Task Result_StaysTheSame_IsReportedOnce()
    {
        _result = _ => Task.FromResult(Refused);
        await RunAsync(1);
        Failing().Should().Equal("default");

        await RunAsync(3);
        _side.Registry.TakeUnsent(1).Should().BeEmpty();

        _result = _ => Task.FromResult(Refused with { Detail = "reset" });
        await RunAsync(1);
        _side.Registry.TakeUnsent(1).Single().Heartbeat.Detail.Should().Be("reset");
    }

    private async Task RefuseClientsAsync(ServiceDefinition service)
    {
        _side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        _side.Apply(new ReplaceService(_side.State.Services["default"].Definition with { Nodes = NodeSide.AllNodes }));
        _side.Apply(new AddService(service with { Nodes = NodeSide.AllNodes }));
        _side.Apply(new NodeRegister("other", LogIndex.Zero, NodeSide.Heartbeat("other", "127.0.0.22").Description, Serving: true));
        _side.Route("other");
        _side.Route("db");
        await RunAsync(3);
        _result = port => Task.FromResult(port == service.Port ? Refused : CheckResult.Passed);
        _side.Apply(new NodeDown("db", _side.Node("db").LastChange, DownReason.Unanswered));
        _side.Node("db").Phase.Should().Be(NodePhase.Down);
    }

    private string[] Failing() => [.. _side.Registry.TakeUnsent(1).Single().Heartbeat.NotServing];

    /// <summary>Each round is so late that all checks are due.</summary>
    private async Task RunAsync(int rounds)
    {
        for (int round = 0; round < rounds; round++)
        {
            await _side.Checker.RunOnceAsync(CancellationToken.None);
            _side.Time.Advance(TimeSpan.FromSeconds(3));
        }
    }
}
