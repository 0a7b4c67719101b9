using System.Collections.Immutable;
using System.ComponentModel;
using GaleLb.Platform;

namespace GaleLb.Checks;

/// <summary>Checks of this machine that use no network. <see cref="CheckOutcome.Unreached"/> says that one could not run.</summary>
public sealed class MachineCheckRunner(string processes = "/proc", string systemctl = "/bin/systemctl")
{
    /// <summary>The kernel keeps so many characters of a process's name.</summary>
    private const int NameMax = 15;

    /// <summary>Passes if a program exits with 0. It is killed when cancelled.</summary>
    public static async Task<CheckResult> ExecAsync(ImmutableArray<string> command, CancellationToken cancellation)
    {
        try
        {
            int exitCode = await CheckProgram.RunAsync(command, cancellation);
            return exitCode == 0 ? CheckResult.Passed : new(CheckOutcome.Failed, $"{command[0]} exited with {exitCode}");
        }
        catch (Win32Exception error)
        {
            string reason = ProgramFormat.FindFault(command[0]) ?? $"{command[0]} cannot be run: {error.Message}";
            return new(CheckOutcome.Unreached, CheckProgram.HideArguments(reason, command[0]));
        }
    }

    /// <summary>Passes while a unit is active or reloads.</summary>
    public async Task<CheckResult> UnitAsync(string unit, CancellationToken cancellation)
    {
        try
        {
            (int exitCode, string? state) = await CheckProgram.ReadLineAsync([systemctl, "is-active", "--", unit], cancellation);
            if (string.IsNullOrEmpty(state))
                return new(CheckOutcome.Unreached, $"systemd does not tell the state of unit {unit}; systemctl exited with {exitCode}");
            if (exitCode == 0)
                return CheckResult.Passed;
            // A unit that does not exist is "inactive" too.
            (_, string? load) = await CheckProgram.ReadLineAsync([systemctl, "show", "--property=LoadState", "--", unit], cancellation);
            return new(CheckOutcome.Failed, load == "LoadState=not-found" ? $"there is no unit {unit}" : $"unit {unit} is {state}");
        }
        catch (Win32Exception error)
        {
            return new(CheckOutcome.Unreached, $"{systemctl} cannot be run: {error.Message}");
        }
    }

    /// <summary>Passes while a process has this name. One that has exited does not count.</summary>
    public CheckResult FindProcess(string name)
    {
        string wanted = name[..Math.Min(name.Length, NameMax)];
        if (Directory.EnumerateDirectories(processes).Any(path => char.IsAsciiDigit(Path.GetFileName(path)[0]) && NameOf(path) == wanted))
            return CheckResult.Passed;
        return NameOf(Path.Combine(processes, "1")) is null
            ? new(CheckOutcome.Unreached, $"no process named {name} is visible, but ProtectProc or hidepid hides those of other users")
            : new(CheckOutcome.Failed, $"no process is named {name}");
    }

    /// <summary>Reads "PID (NAME) STATE ...", in which the name can have any character.</summary>
    private static string? NameOf(string directory)
    {
        try
        {
            string stat = File.ReadAllText(Path.Combine(directory, "stat"));
            int end = stat.LastIndexOf(") ", StringComparison.Ordinal);
            return end < 0 || stat[end + 2] is 'Z' or 'X' ? null : stat[(stat.IndexOf('(', StringComparison.Ordinal) + 1)..end];
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return null; // It has just ended, or is hidden.
        }
    }
}
