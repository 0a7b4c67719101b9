namespace GaleLb.LoadBalancer.Runtime;

/// <summary>Measures the time from when a step of work is due until it is done. Thread-safe.</summary>
/// <param name="now">A monotonic time in milliseconds.</param>
internal sealed class WorkDelay(Func<long> now)
{
    /// <summary>A step is late after this time.</summary>
    private const long PromptMs = 20;

    /// <summary>The longest delay counts for one or two of these periods.</summary>
    private const long PeriodMs = 1000;

    private readonly Lock _gate = new();

    /// <summary>When the step that runs was due; null if none runs.</summary>
    private long? _dueAt;
    private long _period, _longest, _longestBefore, _late, _countedUntil;

    /// <summary>The longest delay of the last one to two seconds, including that of the step that runs.</summary>
    public TimeSpan Longest
    {
        get
        {
            lock (_gate)
            {
                Update();
                return TimeSpan.FromMilliseconds(Math.Max(_longest, _longestBefore));
            }
        }
    }

    /// <summary>The total time during which a step was late.</summary>
    public TimeSpan Late
    {
        get
        {
            lock (_gate)
            {
                Update();
                return TimeSpan.FromMilliseconds(_late);
            }
        }
    }

    public void Begin(long dueAt)
    {
        lock (_gate)
            _dueAt = dueAt;
    }

    public void End()
    {
        lock (_gate)
        {
            Update();
            _dueAt = null;
        }
    }

    /// <summary>Includes in <see cref="Longest"/> how long work has waited in a queue of its own.</summary>
    public void Note(TimeSpan waited)
    {
        lock (_gate)
        {
            Update();
            _longest = Math.Max(_longest, (long)waited.TotalMilliseconds);
        }
    }

    private void Update()
    {
        long time = now(), period = time / PeriodMs;
        if (period != _period)
            (_longestBefore, _longest, _period) = (period == _period + 1 ? _longest : 0, 0, period);
        if (_dueAt is not { } due)
            return;
        _longest = Math.Max(_longest, time - due);
        if (time > due + PromptMs)
            (_late, _countedUntil) = (_late + time - Math.Max(due + PromptMs, _countedUntil), time);
    }
}
