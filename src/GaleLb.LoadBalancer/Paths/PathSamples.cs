using System.Runtime.InteropServices;
using GaleLb.State;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>Some nodes of each ring stand for their service. Replicas with the same table choose the same ones. Not thread-safe.</summary>
internal sealed class PathSamples
{
    private const int NodesMax = 8;

    private (string? Digest, Dictionary<string, string[]> Nodes) _chosen = (null, []);

    /// <summary>Returns one path to each of these nodes, for the services that have any.</summary>
    public Dictionary<string, ClientPath[]> Of(ClusterState state, ForwardingTable table)
    {
        if (table.Digest != _chosen.Digest)
            _chosen = (table.Digest, Choose(table));
        IEnumerable<KeyValuePair<string, string[]>> probed =
            _chosen.Nodes.Where(s => state.FindService(s.Key) is { Definition.Probes: true });
        IEnumerable<(string Key, ClientPath[] Paths)> samples =
            probed.Select(s => (s.Key, Paths: s.Value.SelectMany(n => ClientPath.Probed(state, s.Key, n).Take(1)).ToArray()));
        return samples.Where(service => service.Paths.Length > 0).ToDictionary(StringComparer.Ordinal);
    }

    private static Dictionary<string, string[]> Choose(ForwardingTable table)
    {
        Dictionary<NodeIndex, string> nodes = table.Nodes.ToDictionary(node => node.Index, node => node.Name);
        Dictionary<RingId, string[]> rings = table.Rings.ToDictionary(
            ring => ring.Id, ring => FirstNodes(ring).Select(nodes.GetValueOrDefault).OfType<string>().ToArray());
        return table.Services.Where(row => row.Ring is not null).DistinctBy(row => row.Name, StringComparer.Ordinal)
            .ToDictionary(row => row.Name, row => rings.GetValueOrDefault(row.Ring!.Value, []), StringComparer.Ordinal);
    }

    /// <summary>
    /// Returns the first different nodes of a ring. One with fewer nodes is read to its end, and a table can have hundreds of them.
    /// </summary>
    private static List<NodeIndex> FirstNodes(RingRow ring)
    {
        ReadOnlySpan<ushort> slots = MemoryMarshal.Cast<NodeIndex, ushort>(ring.Slots.AsSpan());
        List<NodeIndex> found = [];
        while (found.Count < NodesMax
            && slots.IndexOfAnyExcept(MemoryMarshal.Cast<NodeIndex, ushort>(CollectionsMarshal.AsSpan(found))) is >= 0 and int next)
        {
            found.Add(new NodeIndex(slots[next]));
            slots = slots[next..];
        }

        return found;
    }
}
