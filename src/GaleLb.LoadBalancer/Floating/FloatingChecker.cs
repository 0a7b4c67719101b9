using System.Net;
using GaleLb.Checks;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Programs;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Platform;
using GaleLb.State.Addresses;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Floating;

/// <summary>Runs the checks of floating addresses on this machine.</summary>
/// <param name="own">This replica's address in the quorum.</param>
internal sealed class FloatingChecker(
    FloatingHolder holder, IStateSource store, IServiceAddresses dataPlane, CheckRunner checks, ProgramLink runner, IPAddress own,
    TimeProvider time, ILogger<FloatingChecker> log)
    : PeriodicWork(TimeSpan.FromMilliseconds(100), time, log, Work.Checks)
{
    private readonly Dictionary<string, (FloatingCheck Check, long At, Task Run)> _last = new(StringComparer.Ordinal);

    /// <summary>Completes when the checks that run now have their results.</summary>
    internal Task Running => Task.WhenAll(_last.Values.Select(last => last.Run));

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        if (store.State.Floating.IsEmpty)
            return ValueTask.CompletedTask;
        string? unfenced = dataPlane.FenceFloating();
        holder.IsFenced = unfenced is null;
        foreach (string name in store.State.Floating.Select(one => one.Name).Union(_last.Keys).ToArray())
        {
            if (holder.PlanCheck(name) is not { } check)
                _last.Remove(name);
            else if (unfenced is not null)
                holder.Record(check, new(CheckOutcome.Unreached, unfenced));
            else if (IsDue(check))
                _last[name] = (check, Time.GetTimestamp(), RunAsync(check, stop));
        }

        return ValueTask.CompletedTask;
    }

    private bool IsDue(FloatingCheck check)
    {
        if (!_last.TryGetValue(check.Definition.Name, out (FloatingCheck Check, long At, Task Run) last))
            return true;
        // Rounds are not exactly one interval apart.
        double waited = Time.GetElapsedTime(last.At).TotalMilliseconds + (IntervalMs / 2.0);
        return last.Run.IsCompleted && (last.Check != check || waited >= check.Definition.CheckInForce.IntervalMs);
    }

    private async Task RunAsync(FloatingCheck check, CancellationToken stop)
    {
        FloatingDefinition floating = check.Definition;
        TimeSpan timeout = TimeSpan.FromMilliseconds(floating.CheckInForce.TimeoutMs);
        MachineResult result = new(CheckOutcome.Passed, "");
        try
        {
            if (floating.CheckInForce.Port != 0 && check.IsOfServer)
                result = await ProbeAsync(floating, timeout, stop);
            MachineCheck whole = new(floating.Name, floating.Unit, floating.Process, floating.HasPrograms, RunsExec: true, timeout);
            MachineCheck ofFile = whole with { Unit = "", Process = "", RunsExec = false };
            if (result.Outcome == CheckOutcome.Passed && floating.NeedsRunner)
                result = await runner.CheckAsync(check.IsOfServer ? whole : ofFile, stop);
            else if (result.Outcome == CheckOutcome.Unreached && floating.HasPrograms)
                result = result with { CanHold = (await runner.CheckAsync(ofFile, stop)).CanHold };
        }
        catch (Exception error)
        {
            result = new(CheckOutcome.Unreached, $"the check cannot run: {error.Message}");
        }

        if (!stop.IsCancellationRequested)
            holder.Record(check, floating.HasPrograms ? result : result with { CanHold = true });
    }

    private async Task<MachineResult> ProbeAsync(FloatingDefinition floating, TimeSpan timeout, CancellationToken stop)
    {
        ServiceCheck check = floating.CheckInForce;
        if (checks.Secrets.FindFault(check) is { } fault)
            return new(CheckOutcome.Unreached, fault);
        using TimeLimit limit = new(timeout, Time, stop);
        IPEndPoint server = new(floating.StartsWithAddress ? floating.Addresses[0] : own, check.Port);
        CheckResult result = await checks.RunAsync(new(check, server), limit.Token);
        if (result.Outcome == CheckOutcome.Passed)
            return new(CheckOutcome.Passed, "");
        // No network lies in between, so silence is a failure. A full database, or one that refuses the login, shows no role.
        bool isBlocked = result.Login is LoginOutcome.Full or LoginOutcome.Refused;
        return new(isBlocked ? CheckOutcome.Unreached : CheckOutcome.Failed, result.Detail);
    }
}
