using GaleLb.Node.Heartbeats;
using GaleLb.Node.Tests.Support;
using GaleLb.Rpc.V1;
using Grpc.Core;

namespace GaleLb.Node.Tests;

/// <content>Tests how the node goes from one replica to the next.</content>
public sealed partial class NodeAgentTests
{
    [Fact]
    public async Task RunAsync_StreamEndedUnavailable_TheNextReplicaIsOpenedAtOnce()
    {
        await using Running node = Start(_first, _second);
        await _first.NextAsync();

        _first.End(new Status(StatusCode.Unavailable, "no leader"));

        (await _second.NextAsync()).Sequence.Should().Be(1, "a new stream counts anew");
        Lines().Should().ContainMatch($"switching from 127.0.0.1:{_first.Port}: Unavailable: no leader");
    }

    [Fact]
    public async Task RunAsync_ReplicaDies_TheNextReplicaIsOpenedAtOnce()
    {
        await using Running node = Start(_first, _second);
        await _first.NextAsync();

        await _first.DisposeAsync();

        await _second.NextAsync();
    }

    [Fact]
    public async Task RunAsync_TwoAnswersMissing_TheNextReplicaIsOpened()
    {
        _first.Answer = _ => null;
        await using Running node = Start(_first, _second);
        await _first.NextAsync();
        _time.Advance(Second);
        await _first.NextAsync();
        _second.Heard.Reader.Count.Should().Be(0);

        _time.Advance(Second);

        await _second.NextAsync();
        Lines().Should().ContainMatch($"127.0.0.1:{_first.Port}: 2 heartbeats without an answer");
    }

    [Fact]
    public async Task RunAsync_NobodyListensAtTheFirst_UsesTheSecondAndSaysTheDefaultPort()
    {
        _service.Close();
        await using Running node = Start([_service.Number, _second.Port]);

        await _second.NextAsync();

        Lines().Should().Contain(
            $"127.0.0.1:{_service.Number} refused the connection: check that gale-lb runs there. Its default node_port is 7070.");
    }

    [Fact]
    public async Task RunAsync_WholeListFails_WaitsBeforeTheNextRoundAndSaysSoOnce()
    {
        _first.Refusal = _second.Refusal = new Status(StatusCode.Unavailable, "no leader");
        await using Running node = Start(_first, _second);
        for (int round = 1; round <= 3; round++)
        {
            // The random source of this test always results in half of the full delay.
            TimeSpan delay = ReplicaSelector.BackoffMin / 2 * (1 << (round - 1));
            await UntilAsync(() => _time.NextDue == delay);
            (_first.Calls, _second.Calls).Should().Be((round, round));
            if (round == 3)
                _first.Refusal = _second.Refusal = null;
            _time.Advance(delay);
        }

        HeartbeatRequest heartbeat = await await Task.WhenAny(_first.NextAsync(), _second.NextAsync());

        heartbeat.Sequence.Should().Be(1);
        Lines().Count(line => line.StartsWith("no replica is usable", StringComparison.Ordinal)).Should().Be(1);
        Lines().Count(line => line.EndsWith("Unavailable: no leader", StringComparison.Ordinal))
            .Should().Be(2, "once for each replica, not for each attempt");
    }

    [Fact]
    public async Task RunAsync_ReplicaRefusesForAnotherReason_LogsThatToo()
    {
        _first.Refusal = new Status(StatusCode.Unavailable, "no leader");
        await using Running node = Start(_first);
        await UntilAsync(() => _time.NextDue == ReplicaSelector.BackoffMin / 2);

        _first.Refusal = new Status(StatusCode.PermissionDenied, "not allowed");
        _time.Advance(ReplicaSelector.BackoffMin / 2);
        await UntilAsync(() => _time.NextDue == ReplicaSelector.BackoffMin);

        Lines().Should().ContainMatch("*: no leader").And.ContainMatch("*: not allowed");
    }

    [Fact]
    public async Task RunAsync_OnlyReplicaClosesAStreamThatHasWorked_IsAskedAgainAtOnce()
    {
        await using Running node = Start(_first);
        await node.AnsweredAsync(1);
        await _time.UntilDueAsync(Second).WaitAsync(Watchdog);
        _time.Advance(Second);
        await node.AnsweredAsync(2);

        _first.Refusal = new Status(StatusCode.Unavailable, "no leader");
        _first.End(Status.DefaultSuccess);
        await UntilAsync(() => _time.NextDue == ReplicaSelector.BackoffMin / 2);

        _first.Calls.Should().Be(2);
        Lines().Should().ContainMatch("switching from *: the replica closed the stream");
    }

    [Theory]
    [InlineData(400u, 500)]
    [InlineData(700u, 700)]
    [InlineData(60_000u, 2000)]
    public async Task RunAsync_NextReplicaDoesNotAnswer_WaitsOneIntervalWithinLimits(uint intervalMs, int limitMs)
    {
        TaskCompletionSource asked = new(TaskCreationOptions.RunContinuationsAsynchronously), never = new();
        _second.Configuring = () =>
        {
            asked.TrySetResult();
            return never.Task;
        };
        _first.Config.HeartbeatIntervalMs = intervalMs;
        _first.End(new Status(StatusCode.Unavailable, "no leader"));
        await using Running node = Start(_first, _second);
        await asked.Task.WaitAsync(Watchdog);

        await _time.UntilDueAsync(TimeSpan.FromMilliseconds(limitMs)).WaitAsync(Watchdog);
        _time.Advance(TimeSpan.FromMilliseconds(limitMs));
        await _time.UntilDueAsync(ReplicaSelector.BackoffMin / 2).WaitAsync(Watchdog);

        Lines().Should().Contain($"127.0.0.1:{_second.Port} did not answer in time.");
    }

    [Fact]
    public async Task RunAsync_OnlyReplicaAnswersAfterSeveralTurns_UsesTheFirstConnection()
    {
        TaskCompletionSource answer = Hold(_first);
        await using Running node = Start(_first);
        await UntilAsync(() => _first.Calls == 1);
        await PassAsync(2 * Second, ReplicaSelector.BackoffMin / 2, 2 * Second);

        answer.SetResult();

        await _first.NextAsync();
        _first.Calls.Should().Be(1);
    }

    [Fact]
    public async Task RunAsync_ConnectionWaitsBeyondItsTurn_SendsKeepAlivesUntilTheAnswer()
    {
        TaskCompletionSource answer = Hold(_first);
        await using Running node = Start(_first);
        await UntilAsync(() => _first.Calls == 1);

        await PassAsync(2 * Second);
        await UntilAsync(() => HasTimer("02"));
        answer.SetResult();

        await _first.NextAsync();
        await UntilAsync(() => HasTimer("00"));

        // The columns are the remote address, the state and the timer, which is 2 for keepalives.
        bool HasTimer(string kind) => File.ReadLines("/proc/net/tcp").Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Any(row => (row[2], row[3], row[5][..2]) == ($"0100007F:{_first.Port:X4}", "01", kind));
    }

    [Fact]
    public async Task Stop_OnlyReplicaAnswersAfterItsTurn_StillLearnsOfIt()
    {
        TaskCompletionSource answer = Hold(_first);
        await using Running node = Start(_first);
        await UntilAsync(() => _first.Calls == 1);
        await PassAsync(2 * Second);
        await _time.UntilDueAsync(ReplicaSelector.BackoffMin / 2).WaitAsync(Watchdog);

        node.Stop();
        await _time.UntilDueAsync(2 * Second).WaitAsync(Watchdog);
        answer.SetResult();

        (await _first.NextAsync()).Status.Should().Be(ServingStatus.Leaving);
    }

    [Fact]
    public async Task RunAsync_FirstReplicaHangs_UsesTheSecondAfterOneTurn()
    {
        _ = Hold(_first);
        await using Running node = Start(_first, _second);
        await UntilAsync(() => _first.Calls == 1);

        await PassAsync(2 * Second);

        (await _second.NextAsync()).Sequence.Should().Be(1);
    }

    [Fact]
    public async Task RunAsync_ReplicaAnswersOutOfTurnAndThenFails_TriesTheOtherFirst()
    {
        TaskCompletionSource first = Hold(_first), second = Hold(_second);
        await using Running node = Start(_first, _second);
        await UntilAsync(() => _first.Calls == 1);
        await PassAsync(2 * Second);
        await UntilAsync(() => _second.Calls == 1);
        first.SetResult();
        await node.AnsweredAsync(1);
        second.SetResult();

        _first.End(new Status(StatusCode.Unavailable, "no leader"));
        await PassAsync(ReplicaSelector.BackoffMin / 2);

        await _second.NextAsync();
        (_first.Calls, _second.Calls).Should().Be((1, 2));
    }

    /// <summary>Lets a replica answer no request for the configuration until the result is set.</summary>
    private static TaskCompletionSource Hold(FakeReplica replica)
    {
        TaskCompletionSource answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
        replica.Configuring = () => answer.Task;
        return answer;
    }

    /// <summary>Lets the node begin and end one wait after the other.</summary>
    private async Task PassAsync(params TimeSpan[] waits)
    {
        foreach (TimeSpan wait in waits)
        {
            await _time.UntilDueAsync(wait).WaitAsync(Watchdog);
            _time.Advance(wait);
        }
    }
}
