using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.Rpc.V1;
using GaleLb.State.Forwarding;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Traffic;

public sealed class TrafficMeterTests : IAsyncDisposable
{
    private readonly ManualTime _time = new();
    private readonly LatestPaths _paths = new();
    private readonly ScriptedDataPlane _dataPlane;
    private readonly TrafficMeter _meter;

    public TrafficMeterTests()
    {
        DataPlaneOptions options = new() { MemberId = "m", PublicInterface = "pub", PrivateInterface = "priv" };
        _dataPlane = new ScriptedDataPlane(new MemoryDataPlane(options, _time));
        CapacityMonitor capacity = new(_dataPlane, options, Given.EmptyTable, _time);
        FloodMonitor floods = new(Given.State(() => State.ClusterState.Empty), _time);
        _meter = new TrafficMeter(_dataPlane, capacity, floods, _paths, _time, NullLogger<TrafficMeter>.Instance);
        _time.Advance(TimeSpan.FromMinutes(1));
    }

    public async ValueTask DisposeAsync()
    {
        await _meter.DisposeAsync();
        _dataPlane.Dispose();
    }

    [Fact]
    public async Task Measure_ServiceWithTwoAddresses_AddsTheirTotals()
    {
        TrafficCounter each = new(50, 0, 0, 0, 0, Refused: 2);
        _dataPlane.Counted = new Counters([], [], [new(new ServiceId(1), "web", each), new(new ServiceId(2), "web", each)], default);
        _paths.PublishTotals(_paths.Totals.Add("web", new(Repeated: 7, Refused: 3)));

        await _meter.RunOnceAsync(CancellationToken.None);

        _meter.Read().Totals.Should().Equal(new ServiceTotals { Name = "web", Connections = 100, Refused = 4, Failed = 3, Retries = 7 });
    }

    [Fact]
    public async Task Measure_GrowingCounters_GivesRatesPerSecond()
    {
        await MeasureAsync(connections: 1_000_000);
        await MeasureAsync(connections: 1_000_050);
        await MeasureAsync(connections: 1_000_150);

        ReplicaTraffic traffic = _meter.Read();

        traffic.Connections.Recent.Should().Equal(10, 20);
        traffic.Packets.Recent.Should().Equal(40, 80);
        traffic.Bytes.Recent.Should().Equal(4000, 8000);
        TrafficRates expected = new() { Name = "web", Connections = 20, Packets = 80, Bytes = 8000, History = traffic.Connections };
        traffic.Services.Should().Equal(expected);
        traffic.Nodes.Should().Equal(new TrafficRates(expected) { Name = "node-1" });
    }

    [Fact]
    public async Task Measure_ForHours_KeepsOneHour()
    {
        for (ulong step = 0; step < 3 * 720; step++)
            await MeasureAsync(connections: step * step);

        TrafficHistory kept = _meter.Read().Connections;

        (kept.Recent.Count, kept.Hour.Count).Should().Be((60, 60));
        kept.Hour.Should().BeInAscendingOrder();
        kept.Hour[^1].Should().BeApproximately(kept.Recent.TakeLast(12).Average(), 0.1f, "the last minute has just ended");
    }

    /// <summary>After a pause, the history must not be shorter than that of other replicas.</summary>
    [Fact]
    public async Task Measure_AfterAPause_FillsTheMissedValues()
    {
        await MeasureAsync(connections: 0);
        _time.Advance(TimeSpan.FromSeconds(10));
        await MeasureAsync(connections: 150);

        _meter.Read().Connections.Recent.Should().Equal(10, 10, 10);
    }

    [Fact]
    public async Task Measure_CounterThatWasReset_IsNoTraffic()
    {
        await MeasureAsync(connections: 1000);
        await MeasureAsync(connections: 5);

        _meter.Read().Connections.Recent.Should().Equal(0);
    }

    [Fact]
    public async Task Measure_ManyNodes_KeepsOnlyCurrentRatesOfThoseWithTraffic()
    {
        await MeasureAsync(connections: 0, idleNodes: 8);
        await MeasureAsync(connections: 50, idleNodes: 8);

        _meter.Read().Nodes.Should().Equal(new TrafficRates { Name = "node-1", Connections = 10, Packets = 40, Bytes = 4000 });
    }

    /// <summary>Sets the counters of a service and its node, and measures them 5 s after the last time.</summary>
    private async Task MeasureAsync(ulong connections, int idleNodes = 0)
    {
        _time.Advance(TrafficMeter.Step);
        TrafficCounter traffic = new(connections, 3 * connections, 300 * connections, connections, 100 * connections, 0), none = new(
            0, 0, 0, 0, 0, 0);
        _dataPlane.Counted = new Counters(
            [],
            [new NodeCounter(new NodeIndex(1), "node-1", traffic), .. Enumerable.Range(2, idleNodes)
                .Select(i => new NodeCounter(new NodeIndex((ushort)i), $"node-{i}", none))],
            [new ServiceCounter(new ServiceId(1), "web", traffic)], default);
        await _meter.RunOnceAsync(CancellationToken.None);
    }
}
