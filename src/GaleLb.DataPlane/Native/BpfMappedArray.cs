using System.Runtime.InteropServices;

namespace GaleLb.DataPlane.Native;

/// <summary>
/// The memory of an array map, mapped into this process. Programs see each write separately. To publish several values at once,
/// write them into an array that no program uses yet.
/// </summary>
public sealed class BpfMappedArray : SafeHandle
{
    private readonly nuint _length;

    private BpfMappedArray(nint address, nuint length, int stride, int count)
        : base(0, ownsHandle: true)
    {
        SetHandle(address);
        _length = length;
        Stride = stride;
        Count = count;
    }

    public override bool IsInvalid => handle is 0 or -1;

    /// <summary>The distance between elements in bytes: the value's size, rounded up to a multiple of 8.</summary>
    public int Stride { get; }

    public int Count { get; }

    /// <summary>The whole array, <see cref="Stride"/> × <see cref="Count"/> bytes. Must not be used after disposal.</summary>
    public unsafe Span<byte> Bytes
    {
        get
        {
            ObjectDisposedException.ThrowIf(IsClosed, this);
            return new Span<byte>((void*)handle, checked(Stride * Count));
        }
    }

    /// <summary>
    /// Returns one element. The caller must use <see cref="Hold"/> until it has finished with the result. Works for arrays of any size.
    /// </summary>
    public unsafe Span<byte> Element(int index)
    {
        ObjectDisposedException.ThrowIf(IsClosed, this);
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual((uint)index, (uint)Count, nameof(index));
        return new Span<byte>((void*)(handle + ((nint)Stride * index)), Stride);
    }

    /// <summary>Keeps the memory mapped until the result is disposed of, even if this array is disposed of earlier.</summary>
    /// <exception cref="ObjectDisposedException">The array is already disposed of.</exception>
    public IDisposable Hold()
    {
        bool held = false;
        DangerousAddRef(ref held);
        return new Holder(this);
    }

    internal static BpfMappedArray Open(BpfMap map)
    {
        int stride = (map.Info.ValueSize + 7) & ~7;
        int count = (int)map.Info.MaxEntries;
        int page = Environment.SystemPageSize;
        nuint bytes = ((((nuint)stride * (nuint)count) + (nuint)page - 1) / (nuint)page) * (nuint)page;
        nint address = LibC.mmap(0, bytes, LibC.ProtRead | LibC.ProtWrite, LibC.MapShared, map.Fd, 0);
        return address == -1
            ? throw BpfException.LastError($"mmap {map.Info.Name} ({bytes} bytes)")
            : new BpfMappedArray(address, bytes, stride, count);
    }

    protected override bool ReleaseHandle() => LibC.munmap(handle, _length) == 0;

    private sealed class Holder(BpfMappedArray array) : IDisposable
    {
        private BpfMappedArray? _held = array;

        public void Dispose() => Interlocked.Exchange(ref _held, null)?.DangerousRelease();
    }
}
