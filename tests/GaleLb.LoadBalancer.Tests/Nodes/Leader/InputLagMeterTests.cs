using GaleLb.LoadBalancer.Nodes.Leader;
using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Nodes.Leader;

public sealed class InputLagMeterTests
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    [Fact]
    public async Task Lag_AfterTheNextByteWasDue_IsTheTimeSinceThen()
    {
        ManualTime time = new();
        await using InputLagMeter probe = new(() => Interval, time, new ToldLogger<InputLagMeter>());
        await probe.RunOnceAsync(CancellationToken.None);

        time.Advance(Interval);
        probe.Lag.Should().Be(TimeSpan.Zero);
        time.Advance(TimeSpan.FromSeconds(1));
        probe.Lag.Should().Be(TimeSpan.FromSeconds(1));

        await probe.RunOnceAsync(CancellationToken.None);
        probe.Lag.Should().Be(TimeSpan.Zero);
    }
}
