using System.Collections.Immutable;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Planning;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Maps;

/// <summary>
/// Keeps totals correct when numbers of services and nodes are reused. The counters of a new owner begin at zero, and counts
/// from a service's former addresses stay with the service. Otherwise totals would fall, and monitoring would take that for a
/// restart.
/// </summary>
internal sealed class CounterSlots(KernelMaps maps)
{
    private volatile ImmutableDictionary<string, ServiceCounter> _former = ImmutableDictionary<string, ServiceCounter>.Empty;

    /// <summary>The number of a service's counter. Those of the nodes come first.</summary>
    public static uint Of(ServiceId service) => GaleLimit.NodesMax + (uint)service.Value;

    /// <summary>Counts of services under ids that they no longer have, since this process started.</summary>
    public ServiceCounter? FormerOf(string service) => _former.GetValueOrDefault(service);

    /// <summary>Adds missing counters, and clears those that get a new owner. Call it before a table is applied.</summary>
    /// <param name="before">The previous table. Null for the first table of this process, which continues the counters in the maps.</param>
    public void Prepare(ForwardingTable? before, ForwardingTable next, MapImage image, ImmutableArray<MapOperation> plan)
    {
        HashSet<ushort> held = [.. image.Services.Values.Select(s => s.ServiceId)];
        Dictionary<ServiceId, string> holders = Holders(before);
        foreach ((ServiceId id, string name) in Holders(next))
        {
            if (before is null ? held.Contains(id.Value) : holders.GetValueOrDefault(id) == name)
                continue;
            if (holders.TryGetValue(id, out string? holder))
                Keep(holder, id);
            maps.Traffic.Clear(Of(id));
            maps.Floods.Clear(id);
        }

        HashSet<(NodeIndex, string)>? nodes = before?.Nodes.Select(n => (n.Index, n.Name)).ToHashSet();
        foreach (NodeRow node in next.Nodes)
        {
            if (image.Nodes[node.Index.Value] == default || nodes?.Contains((node.Index, node.Name)) == false)
                maps.Traffic.Clear(node.Index.Value);
        }

        maps.Traffic.Provide(CountersOf(next));
        IEnumerable<BlockIndex> added = plan.OfType<WriteBlock>().Select(block => block.Index);
        maps.Blocked.Provide(CountersOf(image.Blocks.Values.Concat(added)));
    }

    /// <summary>Called after a table is applied. Removes the counts of what is gone.</summary>
    public void Settle(ForwardingTable? before, ForwardingTable next, MapImage image)
    {
        Dictionary<ServiceId, string> holders = Holders(next);
        foreach ((ServiceId id, string name) in Holders(before))
        {
            if (!holders.ContainsKey(id))
                Keep(name, id);
        }

        HashSet<string> names = [.. holders.Values];
        _former = _former.RemoveRange(_former.Keys.Where(name => !names.Contains(name)));
        maps.Traffic.ReleaseOthers(CountersOf(next));
        maps.Blocked.ReleaseOthers(CountersOf(image.Blocks.Values));
    }

    private static IEnumerable<uint> CountersOf(IEnumerable<BlockIndex> blocks) => blocks.Select(index => (uint)index.Value);

    private static IEnumerable<uint> CountersOf(ForwardingTable table) =>
        table.Nodes.Select(node => (uint)node.Index.Value).Concat(table.Services.Select(service => Of(service.Id)));

    private static Dictionary<ServiceId, string> Holders(ForwardingTable? table) =>
        table?.Services.ToDictionary(s => s.Id, s => s.Name) ?? [];

    private void Keep(string service, ServiceId id)
    {
        ServiceCounter counted = CounterReader.ReadService(maps, id, service);
        _former = _former.SetItem(service, _former.TryGetValue(service, out ServiceCounter? earlier) ? earlier.Plus(counted) : counted);
    }
}
