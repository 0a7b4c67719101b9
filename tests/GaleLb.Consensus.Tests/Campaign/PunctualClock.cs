using System.Diagnostics;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>
/// Counts the election timeouts in which this process ran on time. On a busy machine, timers are late and elections fail without a fault of
/// the replicas. Such times do not count, so that no run fails because of them.
/// </summary>
internal sealed class PunctualClock : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan LateMax = TimeSpan.FromMilliseconds(15);

    private readonly CancellationTokenSource _stop = new();
    private readonly int _intervals;
    private readonly Task _running;
    private long _timeouts;
    private long _delays;
    private long _begunAt = Stopwatch.GetTimestamp();

    public PunctualClock(TimeSpan electionTimeout)
    {
        _intervals = (int)Math.Ceiling(electionTimeout / Interval);
        _running = Task.Run(RunAsync);
    }

    public long Timeouts => Volatile.Read(ref _timeouts);

    /// <summary>How often this process was late, including a delay that has not ended yet.</summary>
    public long Delays => (IsLate ? 1 : 0) + Volatile.Read(ref _delays);

    private bool IsLate => Stopwatch.GetElapsedTime(Volatile.Read(ref _begunAt)) > Interval + LateMax;

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        int inTime = 0;
        while (!_stop.IsCancellationRequested)
        {
            Volatile.Write(ref _begunAt, Stopwatch.GetTimestamp());
            await Task.Delay(Interval, CancellationToken.None);
            inTime = IsLate ? 0 : inTime + 1;
            if (inTime == 0)
                Interlocked.Increment(ref _delays);
            if (inTime < _intervals)
                continue;
            inTime = 0;
            Volatile.Write(ref _timeouts, _timeouts + 1);
        }
    }
}
