using System.Collections.Immutable;
using GaleLb.DataPlane;
using GaleLb.Node.Load;

namespace GaleLb.Node.Tests.Load;

public sealed class LoadMeterTests
{
    private readonly ManualTime _time = new();
    private readonly List<string> _log = [];
    private uint _connections = 7;
    private int _counts;

    [Fact]
    public async Task Read_NoServiceUsesTheLoad_CountsNothing()
    {
        LoadMeter meter = Meter();

        (await ReadAsync(meter)).Should().BeNull();

        _counts.Should().Be(0);
    }

    [Fact]
    public async Task Read_EachSecond_ReturnsTheLastCount()
    {
        LoadMeter meter = Meter();
        meter.Ports = [new(80, 80)];

        (await ReadAsync(meter)).Should().BeNull("the first count has only begun");
        _connections = 9;
        (await ReadAsync(meter)).Should().Be(7);
        _time.Advance(TimeSpan.FromSeconds(1));
        (await ReadAsync(meter)).Should().Be(7);
        (await ReadAsync(meter)).Should().Be(9);

        _counts.Should().Be(2);
    }

    [Fact]
    public async Task Read_OtherPorts_ForgetsTheLastCount()
    {
        LoadMeter meter = Meter();
        meter.Ports = [new(80, 80)];
        await ReadAsync(meter);

        meter.Ports = [new(443, 443)];

        (await ReadAsync(meter)).Should().BeNull();
    }

    [Fact]
    public async Task Read_CountingTakesLong_RestsInProportion()
    {
        LoadMeter meter = Meter(takes: TimeSpan.FromMilliseconds(100));
        meter.Ports = [new(80, 80)];
        await ReadAsync(meter);

        _time.Advance(TimeSpan.FromSeconds(4.9));
        await ReadAsync(meter);
        _counts.Should().Be(1);
        _time.Advance(TimeSpan.FromSeconds(0.1));
        await ReadAsync(meter);
        _counts.Should().Be(2);
    }

    [Fact]
    public async Task Read_KernelCannotCount_ReportsNothingAndLogsOnce()
    {
        LoadMeter meter = new(
            new FakeSource(() => throw new LoadException("its connections cannot be counted: not supported")), _time, _log.Add);
        meter.Ports = [new(80, 80)];

        for (int i = 0; i < 3; i++, _time.Advance(TimeSpan.FromSeconds(1)))
            (await ReadAsync(meter)).Should().BeNull();

        _log.Should().ContainSingle().Which.Should().Contain("cannot be counted").And.Contain("not supported");
    }

    [Fact]
    public async Task Read_SamePortsAgain_KeepsTheLastCount()
    {
        LoadMeter meter = Meter();
        meter.Ports = [new(80, 80)];
        await ReadAsync(meter);

        meter.Ports = [new(80, 80)];

        (await ReadAsync(meter)).Should().Be(7);
    }

    [Fact]
    public async Task Read_WhileAMeasurementRuns_StartsNoOther()
    {
        TaskCompletionSource<uint> count = new();
        LoadMeter meter = new(new FakeSource(count.Task.GetAwaiter().GetResult), _time, _log.Add) { Ports = [new(80, 80)] };
        meter.Read();
        Task first = meter.Measuring;

        meter.Read();
        count.SetResult(7);

        Assert.Same(first, meter.Measuring);
        await first;
    }

    private LoadMeter Meter(TimeSpan takes = default) => new(
        new FakeSource(() =>
        {
            _time.Advance(takes);
            _counts++;
            return _connections;
        }),
        _time, _log.Add);

    /// <summary>Reads the load and waits for the measurement that the call may have started.</summary>
    private static async Task<uint?> ReadAsync(LoadMeter meter)
    {
        uint? load = meter.Read();
        await meter.Measuring.WaitAsync(TimeSpan.FromMinutes(2));
        return load;
    }

    private sealed class FakeSource(Func<uint> measure) : ILoadSource
    {
        public int RestFactor => 50;

        public Task<uint> MeasureAsync(ImmutableArray<PortRange> ports, CancellationToken cancellationToken) => Task.FromResult(measure());
    }
}
