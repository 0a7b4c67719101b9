using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Native;

namespace GaleLb.LoadBalancer.Runtime;

/// <summary>
/// The clock of the consensus engine. A periodic timer runs on a thread of its own: the system's wake three threads each time, and share
/// theirs with other work.
/// </summary>
internal sealed class EngineTime : BootTime
{
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (period <= TimeSpan.Zero)
            return base.CreateTimer(callback, state, dueTime, period);
        ThreadTimer timer = new(callback, state);
        timer.Start(period);
        return timer;
    }

    private sealed class ThreadTimer(TimerCallback callback, object? state) : ITimer
    {
        private volatile bool _isOver;
        private volatile int _interval;

        public void Start(TimeSpan period)
        {
            Change(period, period);
            ThreadSignal pause = new();
            new Thread(Run) { IsBackground = true, Name = "consensus" }.Start();

            void Run()
            {
                for (long due = WorkThread.Now + _interval; !_isOver;)
                {
                    long now = WorkThread.Now;
                    if (now < due)
                    {
                        pause.Wait(due - now);
                        continue;
                    }

                    callback(state);
                    // After a pause of this process, nothing is made up for.
                    due = Math.Max(due + _interval, now);
                }

                pause.Dispose();
            }
        }

        /// <summary>Sets the time from the present call of the callback to the next one, and between later ones.</summary>
        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            _interval = Math.Max(1, (int)period.TotalMilliseconds);
            return true;
        }

        /// <summary>Does not wait for the callback, which may be the caller.</summary>
        public void Dispose() => _isOver = true;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
