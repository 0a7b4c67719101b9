using System.Runtime.InteropServices;

namespace GaleLb.DataPlane.Native;

/// <summary>Reads the records of a ring buffer map. Not thread-safe.</summary>
public sealed unsafe class BpfRingBuffer : IDisposable
{
    private readonly List<byte[]> _taken = [];
    private GCHandle _self;
    private nint _buffer;

    /// <exception cref="BpfException">The map is not a ring buffer, or cannot be mapped into memory.</exception>
    public BpfRingBuffer(BpfMap map)
    {
        _self = GCHandle.Alloc(this);
        using LibBpfLog.Scope log = LibBpfLog.Begin();
        _buffer = LibBpf.ring_buffer__new(map.Fd.Number, &Take, GCHandle.ToIntPtr(_self), null);
        if (_buffer != 0)
            return;
        int errno = Marshal.GetLastPInvokeError();
        _self.Free();
        throw BpfException.Create($"read ring buffer {map.Info.Name}", errno, log.Text);
    }

    /// <summary>Returns all current records, oldest first, and frees their space.</summary>
    public IReadOnlyList<byte[]> TakeAll()
    {
        ObjectDisposedException.ThrowIf(_buffer == 0, this);
        _taken.Clear();
        BpfException.ThrowIfNegative(LibBpf.ring_buffer__consume(_buffer), "read ring buffer");
        return [.. _taken];
    }

    public void Dispose()
    {
        if (_buffer == 0)
            return;
        LibBpf.ring_buffer__free(_buffer);
        _buffer = 0;
        _self.Free();
    }

    [UnmanagedCallersOnly]
    private static int Take(nint context, void* data, nuint size)
    {
        ((BpfRingBuffer)GCHandle.FromIntPtr(context).Target!)._taken.Add(new ReadOnlySpan<byte>(data, (int)size).ToArray());
        return 0;
    }
}
