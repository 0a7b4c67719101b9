using System.ComponentModel;
using System.Globalization;
using System.Runtime.InteropServices;

namespace GaleLb.LoadBalancer.Runtime;

/// <summary>
/// Raises the priority of a process, so that it renews its leases in time on a busy machine. All threads need it: a renewal passes the
/// engine's timer, the socket threads, the thread pool and <see cref="WorkThread"/>, and a garbage collection waits for any thread.
/// </summary>
internal static partial class ProcessPriority
{
    /// <summary>
    /// About ten times the ordinary share, as in gale-lb.service. With much more, a busy gale-lb would starve ksoftirqd, which forwards.
    /// </summary>
    private const int Nice = -10;

    private const int OneThread = 0; // PRIO_PROCESS
    private const int NoSuchThread = 3; // ESRCH

    /// <summary>Changes nothing if the nice value is not 0, because an operator or the unit has chosen it. Logs a refusal.</summary>
    public static void Raise(int process, ILogger log)
    {
        if (getpriority(OneThread, process) != 0)
            return;
        try
        {
            RaiseThreads(process);
            // The priority of another program's session would apply to that program too, and would outlast gale-lb.
            bool leadsSession = getsid(process) == process;
            if (leadsSession)
                RaiseSession(process);
            log.LogInformation(
                "Raised the priority to nice {Nice}{Limit}", Nice,
                leadsSession ? "" : "; this may count only within the session, so start gale-lb with systemd or setsid on a busy machine");
        }
        catch (Exception error) when (error is Win32Exception or IOException or UnauthorizedAccessException)
        {
            log.LogInformation(
                "Cannot raise the priority ({Reason}), so addresses may move while this machine is busy; use the packaged unit, or grant "
                + "CAP_SYS_NICE", error.Message);
        }
    }

    /// <summary>Each thread has its own nice value, and inherits it from its creator, which may not have been raised yet.</summary>
    private static void RaiseThreads(int process)
    {
        HashSet<int> raised = [];
        while (ThreadsOf(process).Where(raised.Add).ToArray() is { Length: > 0 } threads)
        {
            foreach (int thread in threads)
            {
                if (setpriority(OneThread, thread, Nice) != 0 && Marshal.GetLastPInvokeError() is not NoSuchThread and var error)
                    throw new Win32Exception(error);
            }
        }
    }

    private static IEnumerable<int> ThreadsOf(int process) =>
        Directory.GetDirectories($"/proc/{process}/task").Select(path => int.Parse(Path.GetFileName(path), CultureInfo.InvariantCulture));

    /// <summary>A kernel with autogroups divides processor time among sessions first; see sched(7).</summary>
    private static void RaiseSession(int process)
    {
        string path = $"/proc/{process}/autogroup";
        if (File.Exists(path) && File.ReadAllText(path).EndsWith(" nice 0\n", StringComparison.Ordinal))
            File.WriteAllText(path, Nice.ToString(CultureInfo.InvariantCulture));
    }

    [LibraryImport("libc")]
    private static partial int getpriority(int which, int who);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int setpriority(int which, int who, int nice);

    [LibraryImport("libc")]
    private static partial int getsid(int process);
}
