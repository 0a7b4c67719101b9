using System.Collections.Immutable;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Planning;

/// <summary>
/// Derives the rings for L4 clients that go to the second addresses of nodes. Each is a copy of the service's ring, in which these
/// addresses have the slots of their nodes. So both IP versions have the same shares, and packets need no further look-up.
/// </summary>
internal sealed class SecondRings
{
    /// <summary>The copies of each ring by the indexes that they contain. A ring has 128 KiB, and most tables change only a few.</summary>
    private static readonly ConditionalWeakTable<NodeIndex[], List<Copy>> Copies = [];

    private readonly Dictionary<(ServiceId Service, AddressFamily Family), RingId> _ofRows = [];
    private readonly SortedSet<string> _leftOut = new(StringComparer.Ordinal);

    public SecondRings(ForwardingTable table, LocalBinding binding)
    {
        foreach (IGrouping<AddressFamily, NodeRow> seconds in
            table.Nodes.Where(node => node.SecondOf is not null).GroupBy(node => node.Address.AddressFamily))
        {
            bool hasSelf = binding.SelfAddresses.Any(address => address.AddressFamily == seconds.Key);
            Add(table, seconds, table.Services.Where(row => row.Address is null ? hasSelf : row.Address.AddressFamily == seconds.Key));
        }
    }

    /// <summary>Their ids differ from those of the table.</summary>
    public List<RingRow> Rings { get; } = [];

    public IEnumerable<string> Warnings => _leftOut.Take(1).Select(
        first => $"{_leftOut.Count} services, such as {first}, do not use the second addresses of nodes: each set of nodes needs a "
            + $"ring for each IP version, and the kernel's maps hold {ForwardingTable.ServicesMax}");

    /// <summary>Returns the ring for the clients of one IP version.</summary>
    public RingId? Of(ServiceRow row, AddressFamily family) => _ofRows.TryGetValue((row.Id, family), out RingId ring) ? ring : row.Ring;

    private void Add(ForwardingTable table, IGrouping<AddressFamily, NodeRow> seconds, IEnumerable<ServiceRow> rows)
    {
        ILookup<ServiceId, ushort> failing = seconds.SelectMany(node => node.FailingServices, (node, service) => (node.Index, service))
            .ToLookup(pair => pair.service, pair => pair.Index.Value);
        Dictionary<NodeIndex, NodeIndex> secondOf = seconds.ToDictionary(node => node.SecondOf!.Value, node => node.Index);
        ILookup<RingId?, ServiceRow> users = rows.Where(row => row.Forwarding == ForwardingMode.L4).ToLookup(row => row.Ring);
        foreach (RingRow ring in table.Rings)
        {
            foreach (IGrouping<string, ServiceRow> alike in users[ring.Id].GroupBy(row => string.Join(',', failing[row.Id])))
            {
                HashSet<ushort> avoided = [.. failing[alike.First().Id]];
                NodeIndex[] nodes = [.. RingContent.Of(ring.Slots).Nodes];
                NodeIndex[] replaced = Array.ConvertAll(
                    nodes, node => secondOf.TryGetValue(node, out NodeIndex second) && !avoided.Contains(second.Value) ? second : node);
                if (replaced.SequenceEqual(nodes))
                    continue;
                // The other half of the map must stay free, so that all rings can be replaced at once.
                if (table.Rings.Length + Rings.Count >= ForwardingTable.ServicesMax)
                {
                    _leftOut.UnionWith(alike.Select(row => row.Name));
                    continue;
                }

                Rings.Add(new RingRow(new RingId(uint.MaxValue - (uint)Rings.Count), Replace(ring.Slots, nodes, replaced)));
                foreach (ServiceRow row in alike)
                    _ofRows.Add((row.Id, seconds.Key), Rings[^1].Id);
            }
        }
    }

    private static ImmutableArray<NodeIndex> Replace(ImmutableArray<NodeIndex> ring, NodeIndex[] nodes, NodeIndex[] replaced)
    {
        NodeIndex[] original = ImmutableCollectionsMarshal.AsArray(ring)!;
        List<Copy> copies = Copies.GetValue(original, static _ => []);
        lock (copies)
        {
            copies.RemoveAll(copy => !copy.Slots.TryGetTarget(out _));
            Copy? known = copies.Find(copy => copy.Nodes.SequenceEqual(replaced));
            if (known is null || !known.Slots.TryGetTarget(out NodeIndex[]? slots))
            {
                NodeIndex[] byIndex = new NodeIndex[nodes.Max(node => node.Value) + 1];
                foreach ((NodeIndex node, NodeIndex next) in nodes.Zip(replaced))
                    byIndex[node.Value] = next;
                slots = Array.ConvertAll(original, node => byIndex[node.Value]);
                copies.Add(new Copy(replaced, new(slots)));
            }

            return ImmutableCollectionsMarshal.AsImmutableArray(slots);
        }
    }

    /// <param name="Slots">Kept while a <see cref="MapImage"/> has them.</param>
    private sealed record Copy(NodeIndex[] Nodes, WeakReference<NodeIndex[]> Slots);
}
