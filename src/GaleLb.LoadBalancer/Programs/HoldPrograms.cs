using GaleLb.Configuration.Options;
using GaleLb.State.Addresses;

namespace GaleLb.LoadBalancer.Programs;

/// <summary>Decides when on_hold and on_release run. Those of a section take turns. Thread-safe.</summary>
/// <param name="find">Returns the programs of a section, or null.</param>
/// <param name="run">Runs a program, which is named by its key. Returns why it has failed, or null. Never throws.</param>
/// <param name="save">Stores what <see cref="Resume"/> needs.</param>
/// <param name="clock">That of <see cref="Hold.Until"/>.</param>
internal sealed class HoldPrograms(
    Func<string, FloatingPrograms?> find, Func<string, string[], Hold, Task<string?>> run, Action<StartedHold[]> save, Func<TimeSpan> clock)
{
    public static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>How much longer a new process waits for the replica to connect.</summary>
    private const int ResumeTicks = 40;

    /// <summary>The grace is counted in ticks, so that a pause of this process, with a renewal unread, stops no server.</summary>
    private static readonly int GraceTicks = (int)(FloatingDefinition.Grace / TickInterval);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, StartedHold> _started = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Task<string?>> _running = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _failures = new(StringComparer.Ordinal);
    private Dictionary<string, (Hold Hold, int LateTicks)> _wanted = new(StringComparer.Ordinal);
    private bool _isStopping;

    /// <summary>Goes on after an earlier process. A program that it has not seen end runs again.</summary>
    public void Resume(IEnumerable<StartedHold> saved)
    {
        lock (_gate)
        {
            foreach (StartedHold started in saved)
            {
                _started[started.Hold.Name] = started;
                _wanted[started.Hold.Name] = (started.Hold with { Until = TimeSpan.Zero }, -ResumeTicks);
            }
        }
    }

    public ProgramStatus Follow(IEnumerable<Hold> holds)
    {
        lock (_gate)
        {
            _wanted = holds.ToDictionary(hold => hold.Name, hold => (hold, LateTicksOf(hold)), StringComparer.Ordinal);
            Advance();
            return new([.. _started.Keys], new(_failures, StringComparer.Ordinal));
        }

        int LateTicksOf(Hold hold) => _wanted.GetValueOrDefault(hold.Name) is ({ } last, var ticks) && last.Until == hold.Until ? ticks : 0;
    }

    public void Tick()
    {
        lock (_gate)
        {
            foreach ((Hold hold, int ticks) in _wanted.Values.Where(one => one.Hold.Until < clock()).ToArray())
                _wanted[hold.Name] = (hold, Math.Min(ticks + 1, GraceTicks));
            Advance();
        }
    }

    /// <summary>Waits for the programs that run, and starts no more. The addresses stay, so their servers do too.</summary>
    public async Task StopAsync()
    {
        Task running;
        lock (_gate)
            (_isStopping, running) = (true, Task.WhenAll(_running.Values));
        await running;
        Tick();
    }

    /// <summary>A section that gets another name keeps its server running.</summary>
    private void FollowRenames()
    {
        foreach (StartedHold former in _started.Values.Where(one => one.Stage == HoldStage.Held).ToArray())
        {
            Hold? same = _wanted.Values.Select(one => one.Hold)
                .FirstOrDefault(hold => hold.Epoch == former.Hold.Epoch && hold.Addresses.SequenceEqual(former.Hold.Addresses));
            if (same is null || _started.ContainsKey(same.Name))
                continue;
            _started.Remove(former.Hold.Name);
            Store(former with { Hold = same });
        }
    }

    private void Advance()
    {
        FollowRenames();
        foreach (string name in _started.Keys.Union(_wanted.Keys).ToArray())
        {
            while (Step(name))
            {
            }
        }
    }

    /// <summary>Returns whether another step may follow at once.</summary>
    private bool Step(string name)
    {
        if (_running.TryGetValue(name, out Task<string?>? running))
            return running.IsCompleted && Finish(name, running.GetAwaiter().GetResult());
        if (_isStopping)
            return false;
        Hold? wanted = _wanted.GetValueOrDefault(name) is ({ } hold, var lateTicks) && lateTicks < GraceTicks ? hold : null;
        if (!_started.TryGetValue(name, out StartedHold? started))
            return wanted is not null && Start(wanted);
        if (started.Stage == HoldStage.Releasing || wanted?.Epoch != started.Hold.Epoch)
            return Run(started with { Stage = HoldStage.Releasing }, "on_release", started.OnRelease);
        if (started.Stage == HoldStage.Starting)
            return Start(wanted);
        string[] onRelease = find(name) is { } programs ? [.. programs.OnRelease] : started.OnRelease;
        bool isSame = wanted.Timeout == started.Hold.Timeout && wanted.Addresses.SequenceEqual(started.Hold.Addresses);
        if (!isSame || !onRelease.SequenceEqual(started.OnRelease))
            Store(new(wanted, onRelease, HoldStage.Held));
        return false;
    }

    private bool Start(Hold hold)
    {
        // on_release of the section that had an address before must not stop what this one starts.
        bool awaitsRelease = _started.Values.Any(one => one.Hold.Name != hold.Name && one.Hold.Addresses.Intersect(hold.Addresses).Any());
        if (hold.Until < clock() || awaitsRelease || find(hold.Name) is not { } programs)
            return false;
        return Run(new(hold, [.. programs.OnRelease], HoldStage.Starting), "on_hold", [.. programs.OnHold]);
    }

    private bool Run(StartedHold started, string key, string[] command)
    {
        Store(started);
        _running[started.Hold.Name] = command.Length == 0 ? Task.FromResult<string?>(null) : run(key, command, started.Hold);
        return true;
    }

    private bool Finish(string name, string? failure)
    {
        _running.Remove(name);
        _failures.Remove(name);
        if (failure is not null)
            _failures[name] = failure;
        if (_started[name].Stage == HoldStage.Releasing)
            _started.Remove(name);
        else
            _started[name] = _started[name] with { Stage = HoldStage.Held };
        save([.. _started.Values]);
        return true;
    }

    private void Store(StartedHold started)
    {
        _started[started.Hold.Name] = started;
        save([.. _started.Values]);
    }
}
