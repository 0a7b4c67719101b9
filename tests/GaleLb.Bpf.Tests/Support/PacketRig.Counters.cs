using System.Runtime.CompilerServices;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;

namespace GaleLb.Bpf.Tests.Support;

public partial class PacketRig
{
    /// <summary>Returns all counters of the map reason_stats that are not zero, summed over all CPUs.</summary>
    public Dictionary<GaleReason, GaleCounter> Counters()
    {
        Dictionary<GaleReason, GaleCounter> counters = [];
        GaleCounter[] perCpu = new GaleCounter[BpfObject.PossibleCpus];
        foreach (GaleReason reason in Enum.GetValues<GaleReason>())
        {
            _maps["reason_stats"].TryLookUpPerCpu((uint)reason, perCpu.AsSpan()).Should().BeTrue();
            GaleCounter sum = default;
            foreach (GaleCounter one in perCpu)
            {
                sum.Packets += one.Packets;
                sum.Bytes += one.Bytes;
            }

            counters[reason] = sum;
        }

        return counters;
    }

    /// <summary>Returns the number of packets from all blocked ranges.</summary>
    public ulong Blocked()
    {
        GaleCounter[] perCpu = new GaleCounter[BpfObject.PossibleCpus];
        ulong packets = 0;
        for (uint place = 0; place < ArrayElements; place++)
        {
            _maps["block_page"].TryLookUpPerCpu(place, perCpu.AsSpan()).Should().BeTrue();
            foreach (GaleCounter one in perCpu)
                packets += one.Packets;
        }

        return packets;
    }

    /// <summary>Gives the programs the counters from <paramref name="first"/> on, as a map with this name.</summary>
    private void AddPage<T>(string name, string directory, uint size, uint first)
    {
        _maps[name] = BpfMap.Create(BpfMapType.PerCpuArray, name, sizeof(uint), Unsafe.SizeOf<T>(), size, flags: 0);
        _maps[directory].UpdateInner(first / size, _maps[name]);
    }
}
