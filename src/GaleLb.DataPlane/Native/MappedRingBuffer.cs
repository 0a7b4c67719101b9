using System.Runtime.CompilerServices;

namespace GaleLb.DataPlane.Native;

/// <summary>
/// Reads a ring buffer map whose records have one type, without system calls. Unlike libbpf, it can stop after any record. The position is
/// in the map, so the next process continues there. Not thread-safe.
/// </summary>
internal sealed unsafe class MappedRingBuffer<T> : IDisposable
    where T : unmanaged
{
    /// <summary>BPF_RINGBUF_BUSY_BIT and BPF_RINGBUF_HDR_SZ of linux/bpf.h. bpf_ringbuf_output discards no records.</summary>
    private const uint Busy = 1u << 31, HeaderSize = 8;

    private readonly uint _page = (uint)Environment.SystemPageSize, _size;
    private readonly nint _consumer, _producer;

    /// <exception cref="BpfException">The map cannot be mapped into memory.</exception>
    public MappedRingBuffer(BpfMap map)
    {
        _size = map.Info.MaxEntries;
        _consumer = LibC.mmap(0, _page, LibC.ProtRead | LibC.ProtWrite, LibC.MapShared, map.Fd, 0);
        if (_consumer == -1)
            throw BpfException.LastError($"mmap {map.Info.Name}");
        _producer = LibC.mmap(0, ProducerLength, LibC.ProtRead, LibC.MapShared, map.Fd, _page);
        if (_producer != -1)
            return;
        BpfException error = BpfException.LastError($"mmap {map.Info.Name} ({ProducerLength} bytes)");
        _ = LibC.munmap(_consumer, _page);
        throw error;
    }

    /// <summary>The position, the data, and its first page again, so that a record at the end is in one piece.</summary>
    private nuint ProducerLength => _page + _size + _page;

    public bool TryTake(out T record)
    {
        ulong position = *(ulong*)_consumer;
        byte* header = (byte*)_producer + _page + (position & (_size - 1));
        uint length = position < Volatile.Read(ref *(ulong*)_producer) ? Volatile.Read(ref *(uint*)header) : Busy;
        if ((length & Busy) != 0)
        {
            record = default;
            return false;
        }

        record = Unsafe.ReadUnaligned<T>(header + HeaderSize);
        Volatile.Write(ref *(ulong*)_consumer, position + HeaderSize + ((length + 7) & ~7u));
        return true;
    }

    public void Dispose()
    {
        _ = LibC.munmap(_consumer, _page);
        _ = LibC.munmap(_producer, ProducerLength);
    }
}
