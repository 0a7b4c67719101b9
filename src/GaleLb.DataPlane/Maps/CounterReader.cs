using System.Collections.Immutable;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Maps;

/// <summary>Sums the per-CPU counters of the packet programs.</summary>
internal static class CounterReader
{
    public static Counters Read(KernelMaps maps, ForwardingTable? table, CounterSlots slots, SweeperCounters sweeper)
    {
        ImmutableArray<ReasonCounter> reasons = [.. Enum.GetValues<GaleReason>().Select(r => ReadReason(maps, r))];
        if (table is null)
            return new Counters(reasons, [], [], sweeper);
        ILookup<NodeIndex, NodeRow> seconds = table.Nodes.Seconds();
        return new Counters(
            reasons,
            [.. table.Nodes.Present().Select(
                n => new NodeCounter(n.Index, n.Name, ReadNode(maps, n, seconds[n.Index]))
                {
                    Open = n.MaxConnections > 0 ? maps.Limits.ReadOpen(n.Index) : null,
                })],
            ReadServices(maps, table, slots),
            sweeper);
    }

    /// <summary>Counts from a service's former ids are added to its first current id.</summary>
    public static ImmutableArray<ServiceCounter> ReadServices(KernelMaps maps, ForwardingTable table, CounterSlots slots)
    {
        HashSet<string> seen = new(StringComparer.Ordinal);
        return
        [
            .. table.Services.Select(s =>
            {
                ServiceCounter counter = ReadService(maps, s.Id, s.Name);
                return seen.Add(s.Name) && slots.FormerOf(s.Name) is { } former ? counter.Plus(former) : counter;
            }),
        ];
    }

    /// <summary>Returns zeros for a range that is not blocked.</summary>
    public static BlockCounter ReadBlock(KernelMaps maps, ClientPrefix prefix)
    {
        // The trie finds the longest matching prefix. For a range that is an entry, that is the entry itself.
        if (!maps.Blocks.TryLookUp(GaleBlockKey.From(prefix), out uint index))
            return default;
        (ulong packets, ulong bytes) = Sum(maps.Blocked.Read(index));
        return new BlockCounter(packets, bytes);
    }

    public static ulong ReadPackets(KernelMaps maps, GaleReason reason) => ReadSum(maps, reason).Packets;

    public static TrafficCounter ReadTraffic(KernelMaps maps, NodeIndex node) => Sum(maps.Traffic.Read(node.Value));

    public static TrafficCounter ReadTraffic(KernelMaps maps, ServiceId service) => Sum(maps.Traffic.Read(CounterSlots.Of(service)));

    /// <summary>Returns what was counted under one id.</summary>
    public static ServiceCounter ReadService(KernelMaps maps, ServiceId service, string name)
    {
        GaleCookieCounts cookies = maps.Floods.ReadCounts(service);
        return new ServiceCounter(service, name, ReadTraffic(maps, service))
        {
            CookiesSent = cookies.Sent,
            CookiesAccepted = cookies.Accepted,
        };
    }

    private static TrafficCounter ReadNode(KernelMaps maps, NodeRow first, IEnumerable<NodeRow> second) =>
        second.Aggregate(ReadTraffic(maps, first.Index), (sum, n) => sum.Plus(ReadTraffic(maps, n.Index)));

    public static ulong CountPackets(KernelMaps maps) =>
        Enum.GetValues<GaleReason>().Aggregate(0ul, (sum, reason) => sum + ReadSum(maps, reason).Packets);

    private static ReasonCounter ReadReason(KernelMaps maps, GaleReason reason)
    {
        (ulong packets, ulong bytes) = ReadSum(maps, reason);
        return new ReasonCounter(SnakeCase.Of(reason), packets, bytes);
    }

    private static (ulong Packets, ulong Bytes) ReadSum(KernelMaps maps, GaleReason reason)
    {
        GaleCounter[] values = new GaleCounter[BpfObject.PossibleCpus];
        maps.Reasons.TryLookUpPerCpu((uint)reason, values.AsSpan());
        return Sum(values);
    }

    private static (ulong Packets, ulong Bytes) Sum(GaleCounter[] values)
    {
        ulong packets = 0, bytes = 0;
        foreach (GaleCounter value in values)
        {
            packets += value.Packets;
            bytes += value.Bytes;
        }

        return (packets, bytes);
    }

    private static TrafficCounter Sum(GaleTraffic[] values)
    {
        GaleTraffic sum = default;
        foreach (GaleTraffic value in values)
        {
            sum.Connections += value.Connections;
            sum.PacketsToNode += value.PacketsToNode;
            sum.BytesToNode += value.BytesToNode;
            sum.PacketsFromNode += value.PacketsFromNode;
            sum.BytesFromNode += value.BytesFromNode;
            sum.Refused += value.Refused;
        }

        return new TrafficCounter(
            sum.Connections, sum.PacketsToNode, sum.BytesToNode, sum.PacketsFromNode, sum.BytesFromNode, sum.Refused);
    }
}
