namespace GaleLb.Decisions.Health;

/// <summary>
/// A timing wheel (Varghese and Lauck 1987, scheme 4): setting and expiring a deadline cost O(1) for any number of nodes. A deadline beyond
/// the horizon or one that was postponed fires early, so the callee checks the time and sets the next deadline.
/// </summary>
internal sealed class DeadlineWheel
{
    private const int Buckets = 4096;
    private static readonly TimeSpan TickLength = TimeSpan.FromMilliseconds(10);

    private readonly List<NodeHealthTracker>[] _buckets = new List<NodeHealthTracker>[Buckets];
    private long _tick;

    public DeadlineWheel(TimeSpan now)
    {
        for (int i = 0; i < Buckets; i++)
            _buckets[i] = [];
        _tick = now.Ticks / TickLength.Ticks;
    }

    /// <summary>Schedules <paramref name="tracker"/> for <paramref name="deadline"/> or earlier.</summary>
    public void Schedule(NodeHealthTracker tracker, TimeSpan deadline)
    {
        long tick = Math.Clamp((deadline.Ticks + TickLength.Ticks - 1) / TickLength.Ticks, _tick + 1, _tick + Buckets - 1);
        if (tracker.ScheduledTick > _tick && tracker.ScheduledTick <= tick)
            return;
        tracker.ScheduledTick = tick;
        _buckets[tick % Buckets].Add(tracker);
    }

    /// <summary>Advances to <paramref name="now"/> and calls <paramref name="wake"/> for each tracker that is due.</summary>
    public void Advance(TimeSpan now, Action<NodeHealthTracker> wake)
    {
        long target = now.Ticks / TickLength.Ticks;
        long steps = Math.Min(target - _tick, Buckets);
        for (long step = steps - 1; step >= 0; step--)
        {
            List<NodeHealthTracker> bucket = _buckets[(target - step) % Buckets];
            if (bucket.Count == 0)
                continue;
            foreach (NodeHealthTracker tracker in bucket)
            {
                // An old entry of a tracker that was rescheduled.
                if (tracker.ScheduledTick < 0 || tracker.ScheduledTick > target
                    || tracker.ScheduledTick % Buckets != (target - step) % Buckets)
                {
                    continue;
                }

                tracker.ScheduledTick = -1;
                wake(tracker);
            }

            bucket.Clear();
        }

        _tick = Math.Max(_tick, target);
    }
}
