using System.Collections.Immutable;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Maps;

/// <summary>
/// The idle timeouts of services, which the programs read by the id in a flow. The order in which they change does not matter, so they
/// are not part of a plan. Not thread-safe.
/// </summary>
internal sealed class IdleTimeoutArray : IDisposable
{
    private readonly BpfMappedArray _timeouts;

    public IdleTimeoutArray(BpfObject obj)
    {
        using BpfMap timeouts = obj.OpenMap("idle_timeouts");
        _timeouts = timeouts.MapMemory();
    }

    /// <summary>Returns how many timeouts have changed.</summary>
    public int Write(ImmutableArray<ServiceRow> services)
    {
        uint[] wanted = new uint[_timeouts.Count];
        foreach (ServiceRow service in services)
            wanted[service.Id.Value] = (uint)service.Definition.IdleTimeoutMs;
        int changed = 0;
        for (int id = 0; id < wanted.Length; id++)
        {
            ref uint present = ref MemoryMarshal.AsRef<uint>(_timeouts.Element(id));
            if (present == wanted[id])
                continue;
            present = wanted[id];
            changed++;
        }

        return changed;
    }

    public void Dispose() => _timeouts.Dispose();
}
