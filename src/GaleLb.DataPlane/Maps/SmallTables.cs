using System.Runtime.InteropServices;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Maps;

/// <summary>The memory of <see cref="GaleSmallTables"/>. Each field has one writer. Must not be used during its disposal.</summary>
internal sealed class SmallTables : IDisposable
{
    private readonly BpfMappedArray _memory;
    private readonly Lock _disposal = new();
    private bool _isDisposed;

    public SmallTables(BpfObject obj)
    {
        using BpfMap map = obj.OpenMap("small_tables_1");
        _memory = map.MapMemory();
    }

    public ref GaleSmallTables Value => ref MemoryMarshal.AsRef<GaleSmallTables>(_memory.Bytes);

    /// <summary>Makes the programs look up the service of each packet. Call it before services or ranges change.</summary>
    public void ForbidCopiesOfServices() => Interlocked.Exchange(ref Value.ServicesVersion, 0);

    /// <summary>The version is random, because the programs may have copies from the time of an earlier process.</summary>
    public void AllowCopiesOfServices() => Volatile.Write(ref Value.ServicesVersion, (ulong)Random.Shared.NextInt64());

    /// <summary>Unlike the other members, this may be called during and after the disposal. It has no effect then.</summary>
    public void SetWritersUntil(ulong nanoseconds)
    {
        lock (_disposal)
        {
            if (!_isDisposed)
                Volatile.Write(ref Value.WritersUntil, nanoseconds);
        }
    }

    public void Dispose()
    {
        lock (_disposal)
            _isDisposed = true;
        _memory.Dispose();
    }
}
