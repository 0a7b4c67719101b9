using GaleLb.Configuration.Options;
using GaleLb.Node.Heartbeats;
using GaleLb.Node.Hosting;
using GaleLb.Node.Tests.Support;
using GaleLb.Rpc.V1;
using Grpc.Core;

namespace GaleLb.Node.Tests;

/// <content>Tests the graceful shutdown, and the progress that systemd's watchdog sees.</content>
public sealed partial class NodeAgentTests
{
    [Fact]
    public async Task Stop_Connected_SaysLeavingAndWaitsForTheAnswer()
    {
        await using Running node = Start(_first);
        await _first.NextAsync();

        node.Stop();

        (await node.Run.WaitAsync(Watchdog)).Should().BeTrue();
        (await _first.NextAsync()).Status.Should().Be(ServingStatus.Leaving);
    }

    [Fact]
    public async Task Stop_ReplicasStillForwardHere_EndsWhenNoneDoes()
    {
        uint behind = 2;
        _first.Answer = h => h.Status == ServingStatus.Leaving
            ? new HeartbeatResponse { Sequence = h.Sequence, ReplicasBehind = behind } : new HeartbeatResponse { Sequence = h.Sequence };
        await using Running node = Start(_first);
        await _first.NextAsync();
        node.Stop();
        (await _first.NextAsync()).Status.Should().Be(ServingStatus.Leaving);
        await node.AnsweredAsync(2);
        node.Run.IsCompleted.Should().BeFalse();

        behind = 0;
        _time.Advance(TimeSpan.FromMilliseconds(100));

        (await _first.NextAsync()).Status.Should().Be(ServingStatus.Leaving);
        (await node.Run.WaitAsync(Watchdog)).Should().BeTrue();
    }

    [Fact]
    public async Task Stop_ReplicaEndsTheStreamInstead_NotifiesTheNext()
    {
        _first.Answer = h => h.Status == ServingStatus.Leaving ? null : new HeartbeatResponse { Sequence = h.Sequence };
        await using Running node = Start(_first, _second);
        await _first.NextAsync();
        node.Stop();
        (await _first.NextAsync()).Status.Should().Be(ServingStatus.Leaving);

        _first.End(new Status(StatusCode.Unavailable, "stopping"));

        (await _second.NextAsync()).Status.Should().Be(ServingStatus.Leaving);
        (await node.Run.WaitAsync(Watchdog)).Should().BeTrue();
    }

    [Fact]
    public async Task Stop_NobodyAnswers_EndsAfterTheBound()
    {
        _first.Answer = h => h.Status == ServingStatus.Leaving ? null : new HeartbeatResponse { Sequence = h.Sequence };
        await using Running node = Start(_first);
        await _first.NextAsync();
        node.Stop();
        (await _first.NextAsync()).Status.Should().Be(ServingStatus.Leaving);
        node.Run.IsCompleted.Should().BeFalse();

        _time.Advance(NodeAgent.LeaveTimeout);

        (await node.Run.WaitAsync(Watchdog)).Should().BeFalse();
    }

    [Fact]
    public async Task Stop_WhileNoReplicaCanBeUsed_EndsAtOnce()
    {
        _first.Refusal = new Status(StatusCode.Unavailable, "no leader");
        await using Running node = Start(_first);
        await UntilAsync(() => Lines().Any(line => line.StartsWith("no replica", StringComparison.Ordinal)));

        node.Stop();

        (await node.Run.WaitAsync(Watchdog)).Should().BeFalse();
    }

    [Fact]
    public async Task Progress_WithAMinuteBetweenHeartbeats_IsNeverOverdue()
    {
        _first.Config.HeartbeatIntervalMs = 60_000;
        _first.Answer = h => new HeartbeatResponse { Sequence = h.Sequence, HeartbeatIntervalMs = 60_000 };
        await using Running node = Start(_first);
        await _first.NextAsync();
        await node.AnsweredAsync(1);

        _time.Advance(TimeSpan.FromSeconds(59));

        node.Overdue.Should().Be(TimeSpan.Zero, "there is nothing to do before the next heartbeat");
    }

    [Fact]
    public async Task Progress_WhileNoReplicaCanBeUsed_IsNeverOverdue()
    {
        _first.Refusal = new Status(StatusCode.Unavailable, "no leader");
        await using Running node = Start(_first);
        TimeSpan delay = ReplicaSelector.BackoffMin / 2;
        await UntilAsync(() => _time.NextDue == delay);

        _time.Advance(delay - TimeSpan.FromMilliseconds(1));

        node.Overdue.Should().Be(TimeSpan.Zero);
    }

    [Fact]
    public async Task Progress_WhileTheLoopHangs_IsOverdueAndThenNoMore()
    {
        TaskCompletionSource adding = new(TaskCreationOptions.RunContinuationsAsynchronously), added = new();
        _network.Adding = () =>
        {
            adding.SetResult();
            added.Task.Wait();
        };
        _first.Config.Services.Add(
            new ServiceConfig { Name = "dns", Protocol = "udp", TargetPort = 53, Forwarding = "l2", Addresses = { "203.0.113.10" } });
        NodeOptions options = TestOptions.Create([_first.Port]) with
        {
            Forwarding = new NodeForwardingOptions { Mode = NodeForwardingMode.L2 },
        };
        await using Running node = Start(options);
        await adding.Task.WaitAsync(Watchdog);

        // This is longer than any step before the first heartbeat may take.
        _time.Advance(TimeSpan.FromSeconds(30));

        node.Overdue.Should().BeGreaterThan(SystemdWatchdog.Grace);
        added.SetResult();
        await _first.NextAsync();
        await node.AnsweredAsync(1);
        node.Overdue.Should().Be(TimeSpan.Zero);
    }
}
