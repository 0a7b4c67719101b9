using System.Diagnostics;
using System.Runtime.InteropServices;

namespace GaleLb.Harness;

/// <summary>A process that runs in a namespace until it is stopped. Its output is appended to a log.</summary>
public sealed partial class Daemon : IDisposable
{
    private const int HangUp = 1;
    private const int KillSignal = 9;
    private const int Terminate = 15;
    private const int Stop = 19;
    private const int Continue = 18;
    private readonly Process _process;

    private Daemon(Process process, string log)
    {
        _process = process;
        LogPath = log;
    }

    public string LogPath { get; }

    /// <summary>The process id.</summary>
    public int Id => _process.Id;

    public bool IsRunning => !_process.HasExited;

    public string Log => File.Exists(LogPath) ? File.ReadAllText(LogPath) : "";

    /// <summary>The user and system time so far.</summary>
    public TimeSpan ProcessorTime => Refreshed.TotalProcessorTime;

    public long ResidentBytes => Refreshed.WorkingSet64;

    private Process Refreshed
    {
        get
        {
            _process.Refresh();
            return _process;
        }
    }

    public static Daemon Start(NetworkNamespace space, string log, string file, params IEnumerable<string> arguments) =>
        Start(log, "nsenter", [$"--net={space.Path}", file, .. arguments]);

    /// <summary>Starts a program that enters its namespaces by itself.</summary>
    public static Daemon Start(string log, string file, params IEnumerable<string> arguments)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(log)!);
        // The shell and nsenter replace themselves, so this is the process id of the program.
        var start = new ProcessStartInfo("/bin/sh", ["-c", "exec \"$0\" \"$@\" >>\"$LOG\" 2>&1 </dev/null", file, .. arguments]);
        start.Environment["LOG"] = log;
        return new(Process.Start(start)!, log);
    }

    /// <summary>Sends SIGKILL, so that the process cannot shut down gracefully.</summary>
    public void Kill()
    {
        if (IsRunning)
        {
            _process.Kill();
            _process.WaitForExit();
        }
    }

    /// <summary>SIGKILL to all, within microseconds.</summary>
    public static void KillTogether(params IReadOnlyList<Daemon> daemons)
    {
        foreach (var daemon in daemons)
        {
            daemon.Signal(KillSignal);
        }

        foreach (var daemon in daemons)
        {
            daemon._process.WaitForExit();
        }
    }

    /// <summary>Sends SIGHUP.</summary>
    public void Reload() => Signal(HangUp);

    public void Pause() => Signal(Stop);

    public void Resume() => Signal(Continue);

    /// <summary>Sends SIGTERM and returns the exit code after the process has ended.</summary>
    public async Task<int> TerminateAsync()
    {
        Signal(Terminate);
        return await ExitCodeAsync(Eventually.Patience);
    }

    /// <exception cref="TimeoutException">The process has not ended in time.</exception>
    public async Task<int> ExitCodeAsync(TimeSpan within)
    {
        await _process.WaitForExitAsync().WaitAsync(within);
        return _process.ExitCode;
    }

    public void Dispose()
    {
        Kill();
        _process.Dispose();
    }

    private void Signal(int signal)
    {
        if (IsRunning)
        {
            _ = SendSignal(_process.Id, signal);
        }
    }

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static partial int SendSignal(int process, int signal);
}
