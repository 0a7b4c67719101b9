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

    public PunctualClock(TimeSpan electionTimeout)
    {
        _intervals = (int)Math.Ceiling(electionTimeout / Interval);
        _running = Task.Run(RunAsync);
    }

    public long Timeouts => Volatile.Read(ref _timeouts);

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
            long start = Stopwatch.GetTimestamp();
            await Task.Delay(Interval, CancellationToken.None);
            inTime = Stopwatch.GetElapsedTime(start) <= Interval + LateMax ? inTime + 1 : 0;
            if (inTime < _intervals)
                continue;
            inTime = 0;
            Volatile.Write(ref _timeouts, _timeouts + 1);
        }
    }
}
