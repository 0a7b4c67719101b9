using System.Net;
using GaleLb.Checks;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Tests.Nodes;

/// <summary>Tests when a follower checks the defined node "db", and which results it reports. No check opens a connection.</summary>
public sealed class CheckScheduleTests : IAsyncDisposable
{
    private static readonly NodeDefinition Db = new("db", IPAddress.Parse("127.0.0.21"), 0, 100, []);
    private static readonly CheckResult Refused = new(CheckOutcome.Failed, "refused");

    private readonly NodeSide _side = new();
    private readonly List<int> _ports = [];
    private Func<int, Task<CheckResult>> _result = _ => Task.FromResult(CheckResult.Passed);

    public CheckScheduleTests()
    {
        _side.Apply(new RaiseStateVersion(StateVersions.DefinedNodes));
        _side.Apply(new DefineNode(Db));
        _side.Replica.Role = RaftRole.Follower;
        _side.Checker.Probe = (target, _) =>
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
    public async Task Result_WhileThisReplicaIsDelayed_CountsOnlyIfItPasses(bool passes, int lagMs, string? shown)
    {
        _side.Lag = TimeSpan.FromMilliseconds(lagMs);
        _result = _ => Task.FromResult(passes ? CheckResult.Passed : Refused);

        await RunAsync(1);

        _side.Nodes.Checks.ListHere(new() { Service = "default", Nodes = { "db", "unknown" } }).Nodes.Values
            .Select(check => check.Outcome).SingleOrDefault().Should().Be(shown);
    }

    [Fact]
    public async Task Failure_WhileThisReplicaStops_IsNotReported()
    {
        _result = _ => Task.FromResult(Refused);

        await _side.Checker.RunOnceAsync(new CancellationToken(canceled: true));

        _side.Observations.TakeUnsent(1).Should().BeEmpty();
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
        _side.Observations.TakeUnsent(1).Should().ContainSingle();

        _side.Apply(new RemoveNode("db", Force: true));
        _side.Apply(new DefineNode(Db));
        await RunAsync(1);

        _side.Observations.TakeUnsent(1).Should().BeEmpty("one success is not enough");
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

    [Fact]
    public async Task RoutableNode_FailsItsFirstCheckOnThisReplica_StillServes()
    {
        _side.Route("db");
        _result = _ => Task.FromResult(Refused);

        await RunAsync(1);

        Failing().Should().BeEmpty();
    }

    private string[] Failing() => [.. _side.Observations.TakeUnsent(1).Single().Heartbeat.NotServing];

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
