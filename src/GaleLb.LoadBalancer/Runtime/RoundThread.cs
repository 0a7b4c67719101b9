using System.Collections.Immutable;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using GaleLb.DataPlane.Native;

namespace GaleLb.LoadBalancer.Runtime;

/// <summary>
/// Begins the rounds of all <see cref="PeriodicWork"/> of this process on two threads. With a timer for each, an idle process would wake
/// three or more threads for every round.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "Both instances last as long as the process.")]
internal sealed class RoundThread(string name)
{
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);

    /// <summary>How much later than usual the next <see cref="RunNow"/> may come, without a round of its own. In milliseconds.</summary>
    private const long Slack = 5;

    private static readonly RoundThread Frequent = new("rounds");

    /// <summary>Work that is less frequent may wait for locks.</summary>
    private static readonly RoundThread Others = new("other rounds");

    private readonly Lock _gate = new();
    private readonly ThreadSignal _signal = new();
    private ImmutableArray<PeriodicWork> _work = [];
    private bool _runs;
    private bool _isHastened;

#pragma warning disable RS0030 // These threads are the timers of the real clock.
    /// <summary>
    /// A monotonic time in milliseconds. That of Environment is up to 4 ms behind, so a thread that waits for it would often wake twice.
    /// </summary>
    public static long Now => (long)Stopwatch.GetElapsedTime(0).TotalMilliseconds;

    /// <summary>The thread for rounds on the system's clock. Returns null for another clock, which has its own timers.</summary>
    public static RoundThread? For(TimeSpan interval, TimeProvider time)
    {
        if (time != TimeProvider.System)
            return null;
        return interval <= Interval ? Frequent : Others;
    }
#pragma warning restore RS0030

    public void Add(PeriodicWork work)
    {
        lock (_gate)
        {
            _work = _work.Add(work);
            _signal.Set();
            if (_runs)
                return;
            _runs = true;
            new Thread(Run) { IsBackground = true, Name = name }.Start();
        }
    }

    public void Remove(PeriodicWork work)
    {
        lock (_gate)
            _work = _work.Remove(work);
    }

    /// <summary>
    /// Begins all rounds now, and counts the next ones from here. So work for an event that recurs with <see cref="Interval"/> needs no
    /// wake-up of its own.
    /// </summary>
    public void RunNow()
    {
        Volatile.Write(ref _isHastened, true);
        _signal.Set();
    }

    private void Run()
    {
        // Rounds are due at multiples of their intervals from here, so that they share wake-ups.
        long origin = Now;
        while (true)
        {
            ImmutableArray<PeriodicWork> work;
            lock (_gate)
            {
                work = _work;
                if (work.IsEmpty)
                {
                    _runs = false;
                    return;
                }
            }
            long now = Now, next = long.MaxValue;
            bool isHastened = Interlocked.Exchange(ref _isHastened, false);
            if (isHastened)
                origin = now + (long)Interval.TotalMilliseconds + Slack;
            foreach (PeriodicWork one in work)
            {
                if (isHastened || now >= one.Due)
                {
                    // After a pause of this process, rounds are not made up for.
                    one.Due = now < origin ? origin : now + one.IntervalMs - ((now - origin) % one.IntervalMs);
                    one.Begin();
                }
                next = Math.Min(next, one.Due);
            }
            _signal.Wait(next - Now);
        }
    }
}
