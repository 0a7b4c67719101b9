using System.Runtime.InteropServices;
using System.Text;

namespace GaleLb.DataPlane.Native;

/// <summary>
/// Collects the warnings and errors that libbpf prints while a scope is open on this thread. Other output is discarded, because every
/// failure is also returned as an errno. libbpf prints on the calling thread, so a scope contains only its own calls.
/// </summary>
internal static unsafe class LibBpfLog
{
    private const int WarningLevel = 0;
    private const int DebugLevel = 2;
    private const int LineBytesMax = 1 << 20;

    [ThreadStatic]
    private static StringBuilder? _capture;

    [ThreadStatic]
    private static int _levelMax;

    static LibBpfLog() => LibBpf.libbpf_set_print(&Print);

    /// <param name="debug">Includes debug output, such as the verifier's log of an accepted program.</param>
    public static Scope Begin(bool debug = false)
    {
        StringBuilder text = new();
        _capture = text;
        _levelMax = debug ? DebugLevel : WarningLevel;
        return new Scope(text);
    }

    [UnmanagedCallersOnly]
    private static int Print(int level, byte* format, nint arguments)
    {
        StringBuilder? target = _capture;
        if (level > _levelMax || target is null)
            return 0;

        // A verifier log arrives as one line. The va_list can be read only once, so the buffer must be large enough from the start.
        byte* buffer = (byte*)NativeMemory.Alloc(LineBytesMax);
        try
        {
            int length = LibC.vsnprintf(buffer, LineBytesMax, format, arguments);
            if (length > 0)
                target.Append(Encoding.UTF8.GetString(buffer, Math.Min(length, LineBytesMax - 1)));
        }
        finally
        {
            NativeMemory.Free(buffer);
        }

        return 0;
    }

    internal readonly ref struct Scope(StringBuilder text)
    {
        public string Text => text.ToString().TrimEnd();

        public void Dispose()
        {
            if (ReferenceEquals(_capture, text))
                _capture = null;
        }
    }
}
