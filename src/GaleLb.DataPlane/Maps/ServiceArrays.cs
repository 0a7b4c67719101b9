using System.Collections.Immutable;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Maps;

/// <summary>
/// What the programs know of services without looking them up: their idle timeouts and their ports. The order in which they change
/// does not matter, so they are not part of a plan. Not thread-safe.
/// </summary>
internal sealed class ServiceArrays : IDisposable
{
    private readonly BpfMappedArray _timeouts;
    private readonly SmallTables _small;

    public ServiceArrays(BpfObject obj)
    {
        using BpfMap timeouts = obj.OpenMap("idle_timeouts");
        _timeouts = timeouts.MapMemory();
        _small = new SmallTables(obj);
    }

    /// <summary>Returns how many timeouts have changed.</summary>
    public int Write(ImmutableArray<ServiceRow> services)
    {
        GaleServicePorts ports = default;
        foreach ((ushort first, ushort last) in services.Where(
            s => s.Protocol == Protocol.Tcp).Select(s => (s.Port, s.LastPort)).Distinct())
        {
            for (int port = first; port <= last; port++)
                ports.Tcp.Add((ushort)port);
        }

        _small.Value.ServicePorts = ports;
        uint[] wanted = new uint[_timeouts.Count];
        foreach (ServiceRow service in services)
            wanted[service.Id.Value] = (uint)service.IdleTimeoutMs;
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

    public void Dispose()
    {
        _timeouts.Dispose();
        _small.Dispose();
    }
}
