using System.Collections.Immutable;
using System.ComponentModel;
using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using GaleLb.Checks;
using GaleLb.Configuration;
using GaleLb.Platform;

namespace GaleLb.LoadBalancer.Programs;

/// <summary>Runs the checks and programs that need root.</summary>
internal sealed class ProgramCalls(ProgramFile file, MachineCheckRunner probe, TimeProvider time, ILogger log)
{
    /// <summary>Returns the first result that is no pass.</summary>
    public async Task<MachineResult> CheckAsync(MachineCheck check, CancellationToken stop)
    {
        CheckResult result = check.Process.Length > 0 ? probe.FindProcess(check.Process) : CheckResult.Passed;
        // systemd is slow on all machines during a daemon-reload, which says nothing about the unit.
        if (result == CheckResult.Passed && check.Unit.Length > 0)
            result = await WithinAsync("systemctl", CheckOutcome.Unreached, limit => probe.UnitAsync(check.Unit, limit));
        if (!check.HasPrograms)
            return new(result.Outcome, result.Detail);
        ImmutableArray<string> exec = file.Find(check.Name)?.Exec ?? [];
        string digest = exec.IsEmpty ? "" : DigestOf(exec);
        if (result == CheckResult.Passed && file.FindFault(check.Name) is { } fault)
            return new(CheckOutcome.Unreached, fault, CanHold: file.CanHold(check.Name));
        if (result == CheckResult.Passed && check.RunsExec && !exec.IsEmpty)
            result = await WithinAsync(exec[0], CheckOutcome.Failed, limit => MachineCheckRunner.ExecAsync(exec, limit));
        return new(result.Outcome, result.Detail, digest, file.Fault, file.CanHold(check.Name));

        async Task<CheckResult> WithinAsync(string program, CheckOutcome ifLate, Func<CancellationToken, Task<CheckResult>> run)
        {
            using TimeLimit limit = new(check.Timeout, time, stop);
            try
            {
                return await run(limit.Token);
            }
            catch (OperationCanceledException) when (!stop.IsCancellationRequested)
            {
                return new(ifLate, $"{program} did not end within the timeout of {DurationText.Format(check.Timeout)}");
            }
        }
    }

    /// <summary>Runs on_hold or on_release with the output of this process. Returns why it has failed, or null.</summary>
    public async Task<string?> RunAsync(string key, string[] command, Hold hold)
    {
        if ((ProgramFile.FindFaultOfPath(command[0]) ?? await RunTrustedAsync(key, command, hold)) is not { } failure)
            return null;
        log.LogWarning("{Name}: {Key} has failed: {Reason}", hold.Name, key, failure);
        return $"{key} has failed: {failure}";
    }

    /// <summary>An edited script is a changed check too.</summary>
    private static string DigestOf(ImmutableArray<string> exec)
    {
        FileInfo program = new(exec[0]);
        string text = string.Join('\0', exec.Add(program.Exists ? $"{program.LastWriteTimeUtc.Ticks}" : ""));
        return Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
    }

    private async Task<string?> RunTrustedAsync(string key, string[] command, Hold hold)
    {
        log.LogInformation("{Name}: {Key} runs {Program}", hold.Name, key, command[0]);
        using Process process = new() { StartInfo = new(command[0], command[1..]) };
        process.StartInfo.Environment["GALE_NAME"] = hold.Name;
        process.StartInfo.Environment["GALE_ADDRESSES"] = string.Join(' ', hold.Addresses);
        process.StartInfo.Environment["GALE_EPOCH"] = $"{hold.Epoch}";
        using CancellationTokenSource limit = new(hold.Timeout, time);
        try
        {
            process.Start();
            await process.WaitForExitAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (process.HasExited)
                return process.ExitCode == 0 ? null : $"{command[0]} exited with {process.ExitCode}";
            process.Kill(entireProcessTree: true);
            return $"{command[0]} was killed after the program_timeout of {DurationText.Format(hold.Timeout)}";
        }
        catch (Exception error) when (error is Win32Exception or AggregateException)
        {
            return ProgramFormat.FindFault(command[0]) ?? $"{command[0]}: {error.Message}";
        }
    }
}
