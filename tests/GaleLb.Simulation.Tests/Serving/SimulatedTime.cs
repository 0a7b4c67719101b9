namespace GaleLb.Simulation.Tests.Serving;

/// <summary>The clock and the timers of a run, for the parts of gale-lb in it. What awaits a timer continues inside its event.</summary>
internal sealed class SimulatedTime(World world) : TimeProvider
{
    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    /// <summary>Like a real timestamp, it is never zero.</summary>
    public override long GetTimestamp() => (world.Now + TimeSpan.FromDays(1)).Ticks;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (period != Timeout.InfiniteTimeSpan)
            throw new NotSupportedException("The simulator runs periodic work itself.");
        Timer timer = new();
        world.After(dueTime, () =>
        {
            if (!timer.IsDisposed)
                callback(state);
        });
        return timer;
    }

    private sealed class Timer : ITimer
    {
        public bool IsDisposed { get; private set; }

        public bool Change(TimeSpan dueTime, TimeSpan period) => throw new NotSupportedException();

        public void Dispose() => IsDisposed = true;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
