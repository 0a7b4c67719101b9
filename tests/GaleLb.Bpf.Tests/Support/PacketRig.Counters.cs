using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;

namespace GaleLb.Bpf.Tests.Support;

public partial class PacketRig
{
    /// <summary>Returns all counters of the map stats that are not zero, summed over all CPUs.</summary>
    public Dictionary<GaleReason, GaleCounter> Counters()
    {
        Dictionary<GaleReason, GaleCounter> counters = [];
        GaleCounter[] perCpu = new GaleCounter[BpfObject.PossibleCpus];
        foreach (GaleReason reason in Enum.GetValues<GaleReason>())
        {
            uint place = (uint)reason % GaleLimit.StatsMax;
            _maps[place == (uint)reason ? "stats" : "more_stats"].TryLookUpPerCpu(place, perCpu.AsSpan()).Should().BeTrue();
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
            _maps["block_stats"].TryLookUpPerCpu(place, perCpu.AsSpan()).Should().BeTrue();
            foreach (GaleCounter one in perCpu)
                packets += one.Packets;
        }

        return packets;
    }

    public GaleTraffic Traffic(string map, uint index)
    {
        GaleTraffic[] perCpu = new GaleTraffic[BpfObject.PossibleCpus];
        _maps[map].TryLookUpPerCpu(index, perCpu.AsSpan()).Should().BeTrue();
        GaleTraffic sum = default;
        foreach (GaleTraffic one in perCpu)
        {
            sum.Connections += one.Connections;
            sum.PacketsToNode += one.PacketsToNode;
            sum.BytesToNode += one.BytesToNode;
            sum.PacketsFromNode += one.PacketsFromNode;
            sum.BytesFromNode += one.BytesFromNode;
            sum.Refused += one.Refused;
        }

        return sum;
    }
}
