using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Flows;

/// <summary>
/// Removes expired flows. It runs the kernel's sweep program in bounded steps on its own thread, so that no step blocks a core
/// for long. A pass over a full table takes about <see cref="WalkTime"/>; empty buckets are skipped quickly. Passes begin at
/// least <see cref="Interval"/> apart, and <see cref="IdleInterval"/> while there are neither flows nor packets.
/// </summary>
internal sealed class FlowSweeper : IDisposable
{
    public static readonly TimeSpan WalkTime = TimeSpan.FromSeconds(5);
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(6);

    /// <summary>Less than UNATTENDED_MS in bpf/flows/sweep.h: from then on, packets would look for expired flows themselves.</summary>
    public static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(20);
    private const int StepSize = 4096;
    private const int SlotBits = 5;
    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan PauseMax = TimeSpan.FromMilliseconds(500);

    /// <summary>How often it looks for other work between two passes.</summary>
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(1);

    private readonly BpfProgram _program;
    private readonly BpfMap _counts;
    private readonly NodeLimits _limits;
    private readonly Func<ulong> _packets;
    private readonly ulong _end;
    private readonly TimeProvider _time;
    private readonly TimeSpan _pause;
    private readonly Action[] _afterStep;
    private readonly ManualResetEventSlim _stop = new(false, spinCount: 0);
    private readonly Thread _thread;
    private volatile string? _failure;
    private SweeperCounters _counters;
    private long _removed;
    private GaleSweep _seen;
    private volatile bool _isDue;

    /// <param name="program">gale_sweep.</param>
    /// <param name="counts">The map sweep.</param>
    /// <param name="limits">Learn the connections of each node from every pass.</param>
    /// <param name="packets">Counts packets that were forwarded by a flow.</param>
    /// <param name="sets">The number of buckets of the flow table.</param>
    /// <param name="afterStep">Other short periodic work, called between steps.</param>
    public FlowSweeper(
        BpfProgram program, BpfMap counts, NodeLimits limits, Func<ulong> packets, uint sets, TimeProvider time, params Action[] afterStep)
    {
        _program = program;
        _counts = counts;
        _limits = limits;
        _packets = packets;
        _end = PositionAfter(sets);
        _time = time;
        _afterStep = afterStep;
        TimeSpan even = WalkTime / Math.Max(1, _end / StepSize);
        _pause = TimeSpan.FromTicks(Math.Clamp(even.Ticks, PauseMin.Ticks, PauseMax.Ticks));
        _thread = new Thread(Run) { IsBackground = true, Name = "flow sweeper" };
    }

    /// <summary>Why the sweeper stopped unexpectedly; null while it runs.</summary>
    public string? Failure => _failure;

    public SweeperCounters Counters
    {
        get
        {
            lock (_stop)
                return _counters;
        }
    }

    /// <summary>The number of complete passes, and how many flows of removed services the last one has found.</summary>
    public (long Passes, long Flows) Removed
    {
        get
        {
            lock (_stop)
                return (_counters.Sweeps, _removed);
        }
    }

    /// <summary>Gets the first and the last bucket of each step that has met idle connections. Set before the start.</summary>
    public event Action<int, int>? FoundIdle;

    public void Start() => _thread.Start();

    /// <summary>Begins another pass soon.</summary>
    public void Hurry() => _isDue = true;

    public void Stop()
    {
        _stop.Set();
        if (_thread.IsAlive)
            _thread.Join();
    }

    public void Dispose()
    {
        Stop();
        _stop.Dispose();
    }

    /// <summary>The position at which a pass over this number of buckets ends.</summary>
    public static ulong PositionAfter(uint sets) => (ulong)sets << SlotBits;

    /// <summary>Lets a kernel program process a number of slots that does not block a core for long.</summary>
    public static void RunStep(BpfProgram program, int slots = StepSize)
    {
        byte[] frame = new byte[64]; // a test-run needs one, whatever the program does
        program.RunUpTo(slots, frame, frame); // after a signal, the next step continues where this one has ended
    }

    /// <summary>Runs one step. Returns true if it completed a pass.</summary>
    public bool Step()
    {
        RunStep(_program);
        _counts.TryLookUp(0u, out GaleSweep walked);
        if (walked.Idle != _seen.Idle)
            FoundIdle?.Invoke((int)(_seen.Next >> SlotBits), (int)(walked.Next >> SlotBits));
        bool ended = walked.Next >= _end;
        if (ended)
        {
            _limits.EndPass();
            _counts.Update(0u, default(GaleSweep));
        }

        lock (_stop)
        {
            _counters = _counters with
            {
                Expired = _counters.Expired + (long)(walked.Expired - _seen.Expired),
                Orphans = _counters.Orphans + (walked.Orphans - _seen.Orphans),
            };
            if (ended)
            {
                (_counters, _removed) =
                    (_counters with { Flows = (long)walked.Flows, HalfOpen = (long)walked.HalfOpen, Sweeps = _counters.Sweeps + 1 },
                        walked.Removed);
            }
        }

        _seen = ended ? default : walked;
        return ended;
    }

    /// <summary>A table that was empty, and has had no packets since, waits for <see cref="IdleInterval"/>.</summary>
    private bool IsPassDue(TimeSpan sinceLastPass, bool wasEmpty, ulong seenPackets)
    {
        if (_isDue || sinceLastPass >= IdleInterval)
            return true;
        return sinceLastPass >= Interval && (!wasEmpty || _packets() != seenPackets);
    }

    private void Run()
    {
        try
        {
            _counts.Update(0u, default(GaleSweep)); // An earlier process may have ended during a pass.
            // The first pass waits too: a process that starts has more urgent work.
            long began = _time.GetTimestamp();
            ulong seenPackets = _packets();
            bool walks = false, isEmpty = false;
#pragma warning disable RS0030 // A timer would wake three threads for each pause. The given clock decides when a pass begins.
            while (!_stop.Wait(walks ? _pause : Rest))
#pragma warning restore RS0030
            {
                if (!walks)
                {
                    walks = IsPassDue(_time.GetElapsedTime(began), isEmpty, seenPackets);
                    if (walks)
                    {
                        (began, seenPackets, _isDue) = (_time.GetTimestamp(), _packets(), false);
                        _limits.BeginPass();
                    }
                }

                if (walks && Step())
                {
                    walks = false;
                    SweeperCounters found = Counters;
                    isEmpty = found.Flows + found.HalfOpen == 0;
                }

                foreach (Action work in _afterStep)
                    work();
            }
        }
        catch (BpfException e)
        {
            _failure = $"expired flows are no longer removed: {e.Message}";
        }
    }
}
