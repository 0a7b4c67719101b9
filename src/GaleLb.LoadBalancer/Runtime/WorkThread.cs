using System.Collections.Immutable;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using GaleLb.DataPlane.Native;

namespace GaleLb.LoadBalancer.Runtime;

/// <summary>
/// Runs one kind of work in turn: the rounds of its <see cref="PeriodicWork"/>, and tasks with all their continuations. Too much of it
/// therefore delays no other kind, and the thread pool stays free for Raft. See docs/internals/overload.md.
/// </summary>
/// <param name="name">The name in metrics and findings, and that of the thread.</param>
[SuppressMessage("Design", "CA1001", Justification = "Continuations can come at any time. An idle thread ends by itself.")]
internal sealed class WorkThread(string name) : SynchronizationContext
{
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);

    /// <summary>How much later than usual the next <see cref="RunNow"/> may come, without a round of its own. In milliseconds.</summary>
    private const long Slack = 5;

    /// <summary>A thread without rounds ends after so many milliseconds without work.</summary>
    private const long IdleMs = 20_000;

    private readonly Lock _gate = new();
    private readonly ThreadSignal _signal = new();
    private readonly Queue<(SendOrPostCallback Callback, object? State, long PostedAt)> _posted = [];
    private ImmutableArray<PeriodicWork> _work = [];
    private bool _runs, _sleeps;
    private volatile bool _isHastened;

    /// <summary>Rounds are due at multiples of their intervals from here, so that they share wake-ups.</summary>
    private long _origin;

#pragma warning disable RS0030 // These threads are the timers of the real clock.
    /// <summary>
    /// A monotonic time in milliseconds. That of Environment is up to 4 ms behind, so a thread that waits for it would often wake twice.
    /// </summary>
    public static long Now => (long)Stopwatch.GetElapsedTime(0).TotalMilliseconds;

    /// <summary>Whether these threads begin the rounds of a clock. Another one than the system's has its own timers.</summary>
    public static bool Follows(TimeProvider time) => time == TimeProvider.System;
#pragma warning restore RS0030

    public string Name => name;

    public WorkDelay Delay { get; } = new(static () => Now);

    /// <summary>Continues an asynchronous method on this thread, behind the work that waits already.</summary>
    public Turn Enter() => new(this);

    public async Task RunAsync(Func<Task> work)
    {
        await Enter();
        await work();
    }

    public override void Post(SendOrPostCallback d, object? state)
    {
        bool slept;
        lock (_gate)
        {
            _posted.Enqueue((d, state, Now));
            (slept, _sleeps) = (_sleeps, false);
            EnsureThread();
        }
        if (slept)
            _signal.Set();
    }

    public void Add(PeriodicWork work)
    {
        lock (_gate)
        {
            work.Due = Now;
            _work = _work.Add(work);
            EnsureThread();
        }
        _signal.Set();
    }

    public void Remove(PeriodicWork work)
    {
        lock (_gate)
            _work = _work.Remove(work);
    }

    /// <summary>
    /// Begins the rounds with at most <see cref="Interval"/> now, and counts the next ones from here. So work for an event that recurs with
    /// that interval needs no wake-up of its own.
    /// </summary>
    public void RunNow()
    {
        _isHastened = true;
        _signal.Set();
    }

    private void EnsureThread()
    {
        if (_runs)
            return;
        new Thread(Run) { IsBackground = true, Name = name }.UnsafeStart();
        _runs = true;
    }

    private void Run()
    {
        SetSynchronizationContext(this);
        for (long workedAt = Now; ;)
        {
            long begun = Now, next = BeginRounds(begun);
            // Rounds that take longer than their interval leave half of the time to tasks.
            long until = Math.Max(Math.Min(next, begun + (long)Interval.TotalMilliseconds), Now + (Now - begun));
            while (RunPosted())
            {
                workedAt = Now;
                if (workedAt >= until)
                    break;
            }
            lock (_gate)
            {
                _sleeps = _posted.Count == 0;
                if (!_sleeps)
                    continue;
                _runs = !_work.IsEmpty || Now - workedAt < IdleMs;
                if (!_runs)
                    return;
            }
            _signal.Wait(Math.Min(next - Now, IdleMs));
        }
    }

    /// <summary>Returns when the next round is due.</summary>
    private long BeginRounds(long now)
    {
        ImmutableArray<PeriodicWork> work;
        lock (_gate)
            (work, _sleeps) = (_work, false);
        long next = long.MaxValue;
        bool isHastened = Interlocked.Exchange(ref _isHastened, false);
        if (isHastened)
            _origin = now + (long)Interval.TotalMilliseconds + Slack;
        foreach (PeriodicWork one in work)
        {
            bool isFrequent = one.IntervalMs <= Interval.TotalMilliseconds;
            if (now >= one.Due || (isHastened && isFrequent))
            {
                Delay.Begin(Math.Min(now, one.Due));
                long origin = isFrequent ? _origin : 0;
                // After a pause of this process, rounds are not made up for.
                one.Due = now < origin ? origin : now + one.IntervalMs - ((now - origin) % one.IntervalMs);
                one.Begin();
                Delay.End();
            }
            next = Math.Min(next, one.Due);
        }
        return next;
    }

    /// <summary>Returns false if nothing has waited.</summary>
    private bool RunPosted()
    {
        (SendOrPostCallback Callback, object? State, long PostedAt) first;
        lock (_gate)
        {
            if (!_posted.TryDequeue(out first))
                return false;
        }
        Delay.Begin(first.PostedAt);
        first.Callback(first.State);
        Delay.End();
        return true;
    }

    internal readonly struct Turn(WorkThread thread) : INotifyCompletion
    {
        [SuppressMessage("Performance", "CA1822", Justification = "The compiler needs an instance member.")]
        public bool IsCompleted => false;

        public Turn GetAwaiter() => this;

        public void OnCompleted(Action continuation) => thread.Post(static action => ((Action)action!)(), continuation);

        public void GetResult() => Debug.Assert(Current == thread, "The method continues on its thread.");
    }
}
