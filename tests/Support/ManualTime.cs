namespace GaleLb.Testing;

/// <summary>
/// A clock that only changes when a test advances it. Timers run on the advancing thread, in the order in which they are due.
/// </summary>
public sealed class ManualTime : TimeProvider
{
    private static readonly DateTimeOffset Start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>The first timestamp. Like a real one it is not zero, and small enough for exact conversions to TimeSpan.</summary>
    private static readonly TimeSpan Uptime = TimeSpan.FromDays(1);
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();
    private readonly List<ManualTimer> _timers = [];
    private DateTimeOffset _now = Start;
    private TimeSpan _wrong;
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    /// <summary>The number of active timers. Tests wait for timers before they advance the clock.</summary>
    public int Pending
    {
        get
        {
            lock (_lock)
                return _timers.Count;
        }
    }

    /// <summary>The time until the next timer is due; null if there is none.</summary>
    public TimeSpan? NextDue
    {
        get
        {
            lock (_lock)
                return _timers.Count == 0 ? null : _timers.Min(timer => timer.Due) - _now;
        }
    }

    public override DateTimeOffset GetUtcNow()
    {
        lock (_lock)
            return _now + _wrong;
    }

    public override long GetTimestamp()
    {
        lock (_lock)
            return (_now - Start + Uptime).Ticks;
    }

    /// <summary>Changes the wall-clock time, which affects neither timers nor timestamps.</summary>
    public void SetWrong(TimeSpan by)
    {
        lock (_lock)
            _wrong = by;
    }

    /// <summary>
    /// Waits for a condition. It is checked again whenever a timer is set or ends, and in between, since a result may follow its timer.
    /// </summary>
    public async Task UntilAsync(Func<bool> condition)
    {
        while (true)
        {
            Task changed;
            lock (_lock)
                changed = _changed.Task;
            if (condition())
                return;
            await Task.WhenAny(changed, Task.Delay(RecheckInterval));
        }
    }

    /// <summary>Waits until the given number of timers are due after exactly <paramref name="due"/>.</summary>
    public Task UntilDueAsync(TimeSpan due, int timers = 1) => UntilAsync(() =>
    {
        lock (_lock)
            return _timers.Count(timer => timer.Due - _now == due) >= timers;
    });

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        ManualTimer timer = new(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    public void Advance(TimeSpan by)
    {
        DateTimeOffset until;
        lock (_lock)
            until = _now + by;
        while (true)
        {
            ManualTimer? due;
            lock (_lock)
            {
                due = _timers.Where(timer => timer.Due <= until).MinBy(timer => timer.Due);
                if (due is null)
                {
                    _now = until > _now ? until : _now;
                    return;
                }
                _now = due.Due > _now ? due.Due : _now;
                _timers.Remove(due);
                if (due.Period > TimeSpan.Zero)
                {
                    due.Due = _now + due.Period;
                    _timers.Add(due);
                }
            }
            due.Fire();
        }
    }

    /// <summary>
    /// Advances the clock in one step, and then runs the timers that are overdue. Use it to pass the deadline of code that polls on
    /// another thread. With <see cref="Advance"/>, that code may read the time of its first timer, and set the next one after the end.
    /// </summary>
    public void Jump(TimeSpan by)
    {
        lock (_lock)
            _now += by;
        Advance(TimeSpan.Zero);
    }

    private sealed class ManualTimer(ManualTime time, TimerCallback callback, object? state) : ITimer
    {
        public DateTimeOffset Due { get; set; }

        public TimeSpan Period { get; private set; }

        public void Fire() => callback(state);

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (time._lock)
            {
                time._timers.Remove(this);
                time._changed.SetResult();
                time._changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                if (dueTime == Timeout.InfiniteTimeSpan)
                    return true;
                if (dueTime <= TimeSpan.Zero && period <= TimeSpan.Zero)
                {
                    // Already due. Like a real timer, it does not wait until the clock advances.
                    ThreadPool.QueueUserWorkItem(static timer => ((ManualTimer)timer!).Fire(), this);
                    return true;
                }
                Due = time._now + dueTime;
                Period = period == Timeout.InfiniteTimeSpan ? TimeSpan.Zero : period;
                time._timers.Add(this);
                return true;
            }
        }

        public void Dispose() => Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
