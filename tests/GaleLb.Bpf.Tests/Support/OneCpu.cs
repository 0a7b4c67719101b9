using System.ComponentModel;
using System.Runtime.InteropServices;

namespace GaleLb.Bpf.Tests.Support;

/// <summary>Keeps the calling thread on its present CPU, so that its packets see the same values of per-CPU maps.</summary>
internal sealed partial class OneCpu : IDisposable
{
    private const int MaskBytes = 1024;

    private readonly byte[] _former = new byte[MaskBytes];

    public OneCpu()
    {
        Check(sched_getaffinity(0, MaskBytes, _former));
        int cpu = Check(sched_getcpu());
        byte[] one = new byte[MaskBytes];
        one[cpu / 8] = (byte)(1 << (cpu % 8));
        Check(sched_setaffinity(0, MaskBytes, one));
    }

    public void Dispose() => Check(sched_setaffinity(0, MaskBytes, _former));

    private static int Check(int result) => result >= 0 ? result : throw new Win32Exception();

    [LibraryImport("libc", SetLastError = true)]
    private static partial int sched_getcpu();

    [LibraryImport("libc", SetLastError = true)]
    private static partial int sched_getaffinity(int thread, nuint size, [Out] byte[] mask);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int sched_setaffinity(int thread, nuint size, [In] byte[] mask);
}
