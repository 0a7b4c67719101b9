using System.ComponentModel;
using System.Runtime.InteropServices;

namespace GaleLb.LoadBalancer.Runtime;

/// <summary>Reads the processor time of the calling thread.</summary>
internal static partial class ThreadTime
{
    /// <summary>CLOCK_THREAD_CPUTIME_ID.</summary>
    private const int Clock = 3;

    public static TimeSpan Read()
    {
        Span<long> time = stackalloc long[2];
        if (clock_gettime(Clock, time) != 0)
            throw new Win32Exception(Marshal.GetLastPInvokeError());
        return TimeSpan.FromSeconds(time[0]) + TimeSpan.FromTicks(time[1] / TimeSpan.NanosecondsPerTick);
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int clock_gettime(int clock, Span<long> time);
}
