using GaleLb.Configuration.Options;
using GaleLb.Node.Heartbeats;
using GaleLb.Node.Tests.Support;
using Grpc.Core;

namespace GaleLb.Node.Tests;

/// <content>Tests the fallback from port 8082 to the default port. The second replica stands for the latter.</content>
public sealed partial class NodeAgentTests
{
    private static readonly Status NoLeader = new(StatusCode.Unavailable, "no leader");

    [Fact]
    public async Task Fallback_NobodyListensOnTheListedPort_UsesTheDefaultOneAndWarns()
    {
        _service.Close();
        await using Running node = StartWithFallback(_service.Number);

        await node.AnsweredAsync(1);

        Lines().Should().ContainMatch($"warning: no replica has answered on port {_service.Number}, so * tries *{_second.Port}")
            .And.ContainMatch($"warning: this node uses 127.0.0.1:{_second.Port}, but * Write port = {_second.Port} there.*");
    }

    [Fact]
    public async Task Fallback_ListedPortIsSilent_UsesTheDefaultOneAfterOneTurn()
    {
        _ = Hold(_first);
        await using Running node = StartWithFallback(_first.Port);
        await UntilAsync(() => _first.Calls == 1);

        await PassAsync(2 * Second);

        (await _second.NextAsync()).Sequence.Should().Be(1);
    }

    [Fact]
    public async Task Fallback_AnotherServerHasTheListedPort_UsesTheDefaultOne()
    {
        _first.Refusal = new Status(StatusCode.Unimplemented, "no such service");
        await using Running node = StartWithFallback(_first.Port);

        (await _second.NextAsync()).Sequence.Should().Be(1);
    }

    [Theory]
    [InlineData(StatusCode.Unavailable)]
    [InlineData(StatusCode.Unauthenticated)]
    [InlineData(StatusCode.PermissionDenied)]
    [InlineData(StatusCode.ResourceExhausted)]
    public async Task Fallback_ReplicaOnTheListedPortRefuses_IsNotTried(StatusCode code)
    {
        _first.Refusal = new Status(code, "refused");
        await using Running node = StartWithFallback(_first.Port);

        await UntilAsync(() => _time.NextDue == ReplicaSelector.BackoffMin / 2 || _second.Calls > 0);

        _second.Calls.Should().Be(0);
        Lines().Should().NotContainMatch("warning: *");
    }

    [Fact]
    public async Task Fallback_ReplicaOnTheListedPortHasAnsweredAndDies_IsNotTried()
    {
        await using Running node = StartWithFallback(_first.Port);
        await node.AnsweredAsync(1);

        await _first.DisposeAsync();
        await UntilAsync(() => _time.NextDue == ReplicaSelector.BackoffMin / 2 || _second.Calls > 0);

        _second.Calls.Should().Be(0);
    }

    [Fact]
    public async Task Fallback_ListedPortBeginsToAnswerLater_IsUsedAndEndsTheFallback()
    {
        _first.Refusal = new Status(StatusCode.Unimplemented, "not yet");
        _second.Refusal = NoLeader;
        await using Running node = StartWithFallback(_first.Port);
        await PassAsync(ReplicaSelector.BackoffMin / 2);
        await _time.UntilDueAsync(ReplicaSelector.BackoffMin).WaitAsync(Watchdog);

        _first.Refusal = _second.Refusal = null;
        _time.Advance(ReplicaSelector.BackoffMin);
        await node.AnsweredAsync(1);
        _first.Refusal = NoLeader;
        _first.End(NoLeader);
        await UntilAsync(() => _time.NextDue == ReplicaSelector.BackoffMin / 2 || _second.Calls > 2);

        _second.Calls.Should().Be(2);
        Lines().Should().ContainSingle(line => line.StartsWith("warning: ", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Fallback_ListedPortRefusesWhileTheDefaultOneIsAsked_GivesUpThatCall()
    {
        TaskCompletionSource first = Hold(_first), second = Hold(_second);
        _first.Refusal = NoLeader;
        await using Running node = StartWithFallback(_first.Port);
        await UntilAsync(() => _first.Calls == 1);
        await PassAsync(2 * Second);
        await UntilAsync(() => _second.Calls == 1);

        first.SetResult();
        await _time.UntilDueAsync(ReplicaSelector.BackoffMin).WaitAsync(Watchdog);
        _first.Refusal = null;
        second.SetResult();
        _time.Advance(ReplicaSelector.BackoffMin);

        await _first.NextAsync();
        _second.Heard.Reader.Count.Should().Be(0);
    }

    [Theory]
    [InlineData("a:8082 b:8082", "a:7070 b:7070")]
    [InlineData("a:8082 a:7070 b:8082 b:8082", "b:7070")]
    [InlineData("a:8081 b:8083 c:7070 d:9090", "")]
    public void Fallback_OfThisList_AddsOnlyThese(string listed, string added)
    {
        LoadBalancerAddress[] addresses =
            [.. listed.Split(' ').Select(one => new LoadBalancerAddress(one[..1], ushort.Parse(one[2..], null)))];

        string.Join(' ', new PortFallback(addresses, _output.WriteLine).Addresses).Should().Be($"{listed} {added}".Trim());
    }

    [Fact]
    public void Fallback_UsedAgainAfterALostConnection_WarnsOnce()
    {
        List<string> warnings = [];
        PortFallback fallback = new([new LoadBalancerAddress("a", 8082)], warnings.Add);

        fallback.NoteUse(1);
        fallback.NoteUse(1);

        warnings.Should().ContainSingle().Which.Should().Contain("this node uses a:7070");
    }

    private Running StartWithFallback(int listed) => Start(
        TestOptions.Create([listed]), (replicas, warn) => new PortFallback(replicas, warn, (ushort)listed, (ushort)_second.Port));
}
