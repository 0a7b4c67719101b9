using GaleLb.Configuration.Options;
using GaleLb.Node.Tests.Support;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Tests;

/// <content>Tests what the node reports of its services' checks.</content>
public sealed partial class NodeAgentTests
{
    [Fact]
    public async Task RunAsync_StartsAfterAServiceHasChanged_NamesThatIndexInLaterHeartbeatsToo()
    {
        _first.Config = new(_first.Config) { ChecksIndex = 7 };
        await using Running node = Start(_first);
        await _first.NextAsync();
        await node.AnsweredAsync(1);

        _time.Advance(Second);

        (await _first.NextAsync()).ChecksIndex.Should().Be(7);
    }

    [Fact]
    public async Task RunAsync_TargetPortChanges_ReportsTheFirstFailureThereWithTheIndexOfTheChange()
    {
        using LocalPort closed = new();
        _first.Config = Config(version: 1, _service.Number);
        await using Running node = Start(TestOptions.Create([_first.Port], fall: 3));
        (await _first.NextAsync()).Should().Match<HeartbeatRequest>(beat => beat.Status == ServingStatus.Serving && beat.ChecksIndex == 10);

        _first.Config = Config(version: 2, closed.Number);
        _first.Answer = beat => new HeartbeatResponse { Sequence = beat.Sequence, ConfigVersion = 2 };
        _time.Advance(Second);

        HeartbeatRequest heartbeat;
        do
            heartbeat = await _first.NextAsync();
        while (heartbeat.ChecksIndex != 20);
        heartbeat.Status.Should().Be(ServingStatus.NotServing);

        static GetConfigResponse Config(ulong version, int port) => new()
        {
            HeartbeatIntervalMs = 1000,
            ConfigVersion = version,
            ChecksIndex = 10 * version,
            Services = { new ServiceConfig { Name = "web", Protocol = "tcp", Forwarding = "l4", Port = 80, TargetPort = (uint)port } },
        };
    }

    [Fact]
    public async Task RunAsync_ServiceReturnsBeforeTheSecondAddressIsDue_ReportsBothInOneHeartbeat()
    {
        using LocalPort server = new();
        TimeSpan interval = TimeSpan.FromMilliseconds(1300);
        NodeOptions options = TestOptions.Create([_first.Port], checkInterval: interval);
        ServiceConfig web = new() { Name = "web", Protocol = "tcp", Forwarding = "l4", TargetPort = (uint)server.Number };
        _first.Config.Services.Add(web);
        await using Running node = Start(options with { Node = options.Node with { SecondIp = options.Node.Ip } });
        (await _first.NextAsync()).SecondNotServing.Should().Equal("web");
        await node.AnsweredAsync(1);
        await _time.UntilDueAsync(interval, timers: 2).WaitAsync(Watchdog);

        // A new configuration restarts only the interval of the second address.
        _first.Config = new(_first.Config) { ConfigVersion = 2 };
        _first.Answer = beat => new HeartbeatResponse { Sequence = beat.Sequence, ConfigVersion = 2 };
        _time.Advance(Second);
        await _time.UntilDueAsync(interval).WaitAsync(Watchdog);
        server.Open();
        _time.Advance(interval - Second);

        HeartbeatRequest heartbeat;
        do
            heartbeat = await _first.NextAsync();
        while (heartbeat.Status != ServingStatus.Serving);
        heartbeat.SecondNotServing.Should().BeEmpty();
    }

    [Fact]
    public async Task RunAsync_ServiceStops_IsReportedAtOnce()
    {
        _first.Config.HeartbeatIntervalMs = 60_000;
        _first.Answer = h => new HeartbeatResponse { Sequence = h.Sequence, HeartbeatIntervalMs = 60_000 };
        int port = _service.Number;
        _first.Config.Services.Add(new ServiceConfig { Name = "web", Protocol = "tcp", TargetPort = (uint)port });
        await using Running node = Start(_first);
        (await _first.NextAsync()).Status.Should().Be(ServingStatus.Serving);
        _service.Close();
        await UntilAsync(() => _time.NextDue == TimeSpan.FromSeconds(2)); // the delay before the next check

        _time.Advance(TimeSpan.FromSeconds(2));

        HeartbeatRequest heartbeat = await _first.NextAsync();
        heartbeat.Status.Should().Be(ServingStatus.NotServing);
        heartbeat.Detail.Should().Contain($"127.0.0.1:{port}");
    }

    [Fact]
    public async Task RunAsync_ServiceFailsSeveralTimes_IsReportedFromTheFallthFailureOnAndLoggedBefore()
    {
        _first.Config.HeartbeatIntervalMs = 60_000;
        _first.Answer = h => new HeartbeatResponse { Sequence = h.Sequence, HeartbeatIntervalMs = 60_000 };
        int port = _service.Number;
        await using Running node = Start(TestOptions.Create([_first.Port], tcp: new TcpCheckTarget(null, (ushort)port), fall: 3));
        (await _first.NextAsync()).Status.Should().Be(ServingStatus.Serving);
        _service.Close();

        foreach (double seconds in new[] { 2, 0.2, 2 })
        {
            // At this point, the last check has finished and the delay before the next one has started.
            await UntilAsync(() => _time.NextDue == TimeSpan.FromSeconds(seconds));
            _first.Heard.Reader.Count.Should().Be(0, "fewer than three checks have failed");
            _time.Advance(TimeSpan.FromSeconds(seconds));
        }

        (await _first.NextAsync()).Status.Should().Be(ServingStatus.NotServing);
        Lines().Should().ContainSingle(
            line => line.EndsWith("the node is reported as not serving after 3 consecutive failures", StringComparison.Ordinal));
    }

    [Fact]
    public async Task RunAsync_ServiceIsDownFromTheStart_TheFirstHeartbeatSaysSo()
    {
        int port = _service.Number;
        _service.Close();
        _first.Config.Services.Add(new ServiceConfig { Name = "web", Protocol = "tcp", TargetPort = (uint)port });
        await using Running node = Start(_first);

        (await _first.NextAsync()).Status.Should().Be(ServingStatus.NotServing);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task RunAsync_ServiceSetsAnotherTargetPort_LogsThatOnce(bool staysAtTheNextReplica)
    {
        using LocalPort own = new();
        uint port = (uint)_service.Number;
        ServiceConfig web = new() { Name = "web", Protocol = "tcp", Forwarding = "l4", TargetPort = port, TargetPortSet = true };
        _first.Config.Services.Add(web);
        if (staysAtTheNextReplica)
            _second.Config.Services.Add(web);
        await using Running node = Start(TestOptions.Create([_first.Port, _second.Port], servicePort: (ushort)own.Number));
        await _first.NextAsync();

        await _first.DisposeAsync();
        await _second.NextAsync();
        node.Stop();
        await node.Run.WaitAsync(Watchdog);

        Lines().Where(line => line.StartsWith("service_port", StringComparison.Ordinal))
            .Should().Equal($"service_port {own.Number} is ignored for services that set target_port: web ({port})");
    }
}
