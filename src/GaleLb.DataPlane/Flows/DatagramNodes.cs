using System.Runtime.InteropServices;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Flows;

/// <summary>
/// Expires the nodes of UDP flows in L2 and L3 (bpf/flows/flow_nodes.h). UDP has no end of a connection, so idle flows are
/// removed; their next packet follows the ring again.
/// </summary>
/// <param name="map">The map datagram_nodes.</param>
/// <param name="timeout">Entries idle for twice this time are removed; those used within this time are kept.</param>
internal sealed class DatagramNodes(BpfMap map, TimeSpan timeout, TimeProvider time)
{
    private const ulong Spoke = 1 << 16;
    private long _looked = time.GetTimestamp();

    /// <summary>Removes idle entries. Call it regularly; it checks all entries once per timeout.</summary>
    public void Expire()
    {
        if (time.GetElapsedTime(_looked) < timeout)
            return;
        _looked = time.GetTimestamp();
        ForgetSilent();
    }

    /// <summary>Removes entries that were not used since the last call.</summary>
    public void ForgetSilent()
    {
        using BpfMappedArray memory = map.MapMemory();
        foreach (ref ulong known in MemoryMarshal.Cast<byte, ulong>(memory.Bytes))
        {
            ulong seen = Volatile.Read(ref known);
            // Entries that a program changes meanwhile are kept.
            if (seen != 0)
                Interlocked.CompareExchange(ref known, (seen & Spoke) != 0 ? seen & ~Spoke : 0, seen);
        }
    }
}
