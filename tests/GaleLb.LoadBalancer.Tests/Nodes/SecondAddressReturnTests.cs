using System.Net;
using System.Net.Sockets;
using GaleLb.Checks;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;

namespace GaleLb.LoadBalancer.Tests.Nodes;

/// <summary>Tests what a follower reports when a database with two addresses is promoted. No check opens a connection.</summary>
public sealed class SecondAddressReturnTests : IAsyncDisposable
{
    private const ushort Port = 5432;

    private static readonly IPAddress Six = IPAddress.Parse("fd00::21");
    private static readonly CheckResult Standby = new(CheckOutcome.Failed, "read-only"), Silent = new(CheckOutcome.Unreached, "silent");

    private readonly NodeSide _side = new();
    private readonly List<TaskCompletionSource<CheckResult>> _unanswered = [];
    private CheckResult _first = Standby;

    /// <summary>Null leaves the checks at the second address unanswered.</summary>
    private CheckResult? _second = Standby;
    private (bool First, bool Second) _serving;

    public ValueTask DisposeAsync() => _side.DisposeAsync();

    [Fact]
    public Task Promotion_SecondAddressAnswersLate_IsReportedForBothAtOnce() => PromoteAsync(rise: 1, async () =>
    {
        _second = null;
        await RunAsync(3_000);
        (await RunAsync(900)).Should().Be((false, false));

        _unanswered[^1].SetResult(CheckResult.Passed);
        _unanswered[0].TrySetResult(CheckResult.Passed);

        (await RunAsync(0)).Should().Be((true, true));
    });

    [Fact]
    public Task Promotion_SecondAddressIsOnePassBehind_IsReportedForBothAtOnce() => PromoteAsync(rise: 2, async () =>
    {
        (await RunAsync(3_000)).Should().Be((false, false));
        _second = CheckResult.Passed;

        await RunAsync(3_000);

        (await RunAsync(300)).Should().Be((true, true));
    });

    [Fact]
    public Task Promotion_AnOlderCheckFailsAfterwards_KeepsTheSecondAddress() => PromoteAsync(rise: 1, async () =>
    {
        (_first, _second) = (Standby, null);
        await RunAsync(3_000);
        (_first, _second) = (CheckResult.Passed, CheckResult.Passed);
        await RunAsync(3_000);

        _second = null;
        _unanswered.Single().SetResult(Standby);

        (await RunAsync(300)).Should().Be((true, true));
    });

    [Theory]
    [InlineData(true, 200)]
    [InlineData(false, 4_000)]
    public Task Promotion_SecondAddressNeverAnswers_IsReportedForTheFirst(bool wasSilent, int waitMs) => PromoteAsync(rise: 2, async () =>
    {
        _second = wasSilent ? Silent : Standby;
        await RunAsync(3_000);
        _second = null;
        (await RunAsync(3_000)).Should().Be((false, false));

        (await RunAsync(waitMs)).Should().Be((true, false));
    });

    [Fact]
    public Task Promotion_SecondAddressCannotBeChecked_IsReportedForTheFirst() => PromoteAsync(rise: 1, async () =>
    {
        _side.Checks.Run = (target, timeout) => target.EndPoint.Address.Equals(Six)
            ? throw new SocketException((int)SocketError.AddressFamilyNotSupported)
            : ProbeAsync(target, timeout);

        await RunAsync(3_000);

        (await RunAsync(300)).Should().Be((true, false));
    });

    /// <summary>Without the synchronization context of xUnit, a check continues as soon as it has its result.</summary>
    private Task PromoteAsync(byte rise, Func<Task> test) => Task.Run(async () =>
    {
        _side.Access.Allowed = [IPNetwork.Parse("10.0.0.0/24"), IPNetwork.Parse("fd00::/64")];
        _side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        _side.Apply(new AddService(
            new("db", [HolderSide.Vip, IPAddress.Parse("2001:db8::1")], Port, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, Port)
            {
                Scheduler = Scheduler.First,
                HealthCheck = new() { Rise = rise, Fall = 1, TimeoutMs = 4_000 },
            }));
        _side.Apply(new DefineNode(new NodeDefinition("a", IPAddress.Parse("10.0.0.21"), 0, 100, []) { SecondAddress = Six }));
        _side.Replica.Role = RaftRole.Follower;
        _side.Checks.Run = ProbeAsync;
        for (int round = 0; round < 4; round++)
            await RunAsync(3_000);
        _first = CheckResult.Passed;
        await test();
    });

    private Task<CheckResult> ProbeAsync(CheckTarget target, CancellationToken timeout)
    {
        if (target.EndPoint.Port != Port)
            return Task.FromResult(CheckResult.Passed);
        if ((target.EndPoint.Address.Equals(Six) ? _second : _first) is { } result)
            return Task.FromResult(result);
        TaskCompletionSource<CheckResult> answer = new();
        timeout.Register(() => answer.TrySetResult(Silent));
        _unanswered.Add(answer);
        return answer.Task;
    }

    /// <summary>Runs a round after this time, and returns at which addresses the last report has the service.</summary>
    private async Task<(bool First, bool Second)> RunAsync(int afterMs)
    {
        _side.Time.Advance(TimeSpan.FromMilliseconds(afterMs));
        await _side.Checker.RunOnceAsync(CancellationToken.None);
        foreach (var report in _side.Registry.TakeUnsent(1))
            _serving = (!report.Heartbeat.NotServing.Contains("db"), !report.Heartbeat.Second!.NotServing.Contains("db"));
        return _serving;
    }
}
