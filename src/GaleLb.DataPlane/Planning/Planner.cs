using System.Buffers;
using System.Collections.Immutable;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;

namespace GaleLb.DataPlane.Planning;

/// <summary>
/// Computes the steps that change the maps from their current content to a table. Pure. Callers rely on the order of the steps:
/// <list type="number">
/// <item>Add new blocks, so that no client gets through while a range is replaced by its parts.</item>
/// <item>Write new rings at unused indexes.</item>
/// <item>Write nodes that no current ring contains, and nodes that keep their identity.</item>
/// <item>If an index changes its node while both old and new rings contain it, clear it. Its packets are dropped for a moment, but never
/// sent to the wrong node.</item>
/// <item>Write the networks of clients. Remove old ones after the services, so that no allowed client is dropped.</item>
/// <item>Write the policies of services.</item>
/// <item>Write services, each with a single write that switches from the old ring to the new one. Then write port ranges.</item>
/// <item>Write nodes that are about to stop or have left a service, and the new nodes of cleared indexes. Remove old nodes and
/// services, and retire unused rings.</item>
/// <item>Remove old blocks.</item>
/// </list>
/// </summary>
public static class Planner
{
    private static readonly bool[] NoNode = new bool[ushort.MaxValue + 1];

    /// <summary>Returns the steps that make the maps hold a table, in the order in which they must run.</summary>
    /// <exception cref="PlanException">The table does not fit into the maps. Nothing has been changed.</exception>
    /// <param name="image">The current content of the maps; not changed here.</param>
    /// <param name="nowMs">The current time, on the same clock as the retirement times in the image.</param>
    /// <param name="graceMs">How long a retired ring index must not be reused.</param>
    public static ImmutableArray<MapOperation> Plan(MapImage image, ForwardingTable table, LocalBinding binding, long nowMs, long graceMs)
    {
        // Rented, since allocating a large array for each table would cause several full garbage collections per second.
        GaleNode[] rented = ArrayPool<GaleNode>.Shared.Rent(GaleLimit.NodesMax);
        try
        {
            Span<GaleNode> nodes = rented.AsSpan(0, GaleLimit.NodesMax);
            FillWantedNodes(table, nodes);
            return Plan(image, table, binding, nodes, nowMs, graceMs);
        }
        finally
        {
            ArrayPool<GaleNode>.Shared.Return(rented);
        }
    }

    private static ImmutableArray<MapOperation> Plan(
        MapImage image, ForwardingTable table, LocalBinding binding, ReadOnlySpan<GaleNode> nodes, long nowMs, long graceMs)
    {
        SecondRings seconds = new(table, binding);
        HashSet<RingId?> named = [.. table.Services.Select(service => service.Ring)];
        RingRow[] rings = [.. table.Rings.Where(ring => named.Contains(ring.Id)), .. seconds.Rings];
        Dictionary<RingId, RingSlot> slots = AssignRingSlots(image, rings, nowMs, graceMs, out List<WriteRing> newRings);
        PortClaims wanted = WantedServices(table, binding, seconds, slots);

        // The steps in "before" end with the switch of the services. Those in "gone", "after" and "unblock" run later, in this order.
        (List<MapOperation> before, List<MapOperation> unblock) = PlanBlocks(image, table);
        if (table.HashSeed != image.HashSeed)
            before.Add(new WriteHashSeed(table.HashSeed));
        before.AddRange(newRings);
        List<MapOperation> after = [];
        PlanNodes(image, nodes, rings, before, after);
        PlanDepartures(image, table, before, after);
        PlanDrains(image, table, before, after);

        HashSet<GaleAllowedKey> allowed = [.. table.Services.SelectMany(
            row => row.Definition.Allow.Select(network => GaleAllowedKey.From(row.Id, network)))];
        ServicePolicies policies = new(table);
        allowed.UnionWith(policies.Excepted);
        before.AddRange(allowed.Where(key => !image.Allowed.Contains(key)).Select(key => new WriteAllowed(key)));
        before.AddRange(policies.Plan(image));
        foreach ((GaleServiceKey key, GaleService value) in wanted.Services)
        {
            if (!image.Services.TryGetValue(key, out GaleService present) || present != value)
                before.Add(new WriteService(key, value));
        }

        List<MapOperation> gone = [];
        PlanRanges(image, wanted, before, gone);
        PlanRemovedServices(image, wanted, before, gone);
        gone.AddRange(image.Allowed.Where(key => !allowed.Contains(key)).Select(key => new RemoveAllowed(key)));

        PlanRetiredRings(image, slots, after);
        return [.. before, .. gone, .. after, .. unblock];
    }

    /// <summary>Adds the steps that remove the entries of services which the table no longer has.</summary>
    private static void PlanRemovedServices(MapImage image, PortClaims wanted, List<MapOperation> before, List<MapOperation> gone)
    {
        List<RemoveServiceEntry> services = [.. image.Services.Keys.Where(key => !wanted.Services.ContainsKey(key))
            .Select(key => new RemoveServiceEntry(key))];
        // If old and new ones do not fit together, remove the old ones first.
        if (services.Count + wanted.Services.Count > GaleLimit.ServicesMax)
            before.InsertRange(0, services);
        else
            gone.AddRange(services);
    }

    /// <summary>Adds the steps that retire the rings which no service will use.</summary>
    private static void PlanRetiredRings(MapImage image, Dictionary<RingId, RingSlot> slots, List<MapOperation> after)
    {
        HashSet<RingSlot> used = [.. slots.Values];
        foreach (RingSlot slot in image.Rings.Keys)
        {
            if (!used.Contains(slot))
                after.Add(new RetireRing(slot));
        }
    }

    /// <summary>Returns the steps for blocked clients: those that begin the plan, and those that end it.</summary>
    private static (List<MapOperation> Block, List<MapOperation> Unblock) PlanBlocks(MapImage image, ForwardingTable table)
    {
        if (table.Blocks.Length > GaleLimit.BlocksMax)
            throw new PlanException($"{table.Blocks.Length} blocked client ranges, the map holds {GaleLimit.BlocksMax}");
        HashSet<GaleBlockKey> wanted = [.. table.Blocks.Select(GaleBlockKey.From)];
        List<RemoveBlock> gone = [.. image.Blocks.Keys.Where(key => !wanted.Contains(key)).Select(key => new RemoveBlock(key))];
        List<GaleBlockKey> added = [.. wanted.Where(key => !image.Blocks.ContainsKey(key))];

        // If old and new ranges do not fit together, remove as many old ones as necessary first.
        int excess = Math.Max(0, image.Blocks.Count + added.Count - GaleLimit.BlocksMax);
        List<MapOperation> block = [.. gone.Take(excess)];
        HashSet<BlockIndex> taken = [.. image.Blocks.Values];
        foreach (RemoveBlock early in gone.Take(excess))
            taken.Remove(image.Blocks[early.Key]);
        int next = 0;
        foreach (GaleBlockKey key in added)
        {
            while (taken.Contains(new BlockIndex(next)))
                next++;
            block.Add(new WriteBlock(key, new BlockIndex(next++)));
        }

        List<MapOperation> unblock = [.. gone.Skip(excess)];
        bool enforce = wanted.Count > 0;
        if (enforce && !image.BlocksEnforced)
            block.Add(new EnforceBlocks(true));
        if (!enforce && image.BlocksEnforced)
            unblock.Insert(0, new EnforceBlocks(false));
        return (block, unblock);
    }

    /// <summary>Adds the steps for each index whose node differs from that in the map.</summary>
    private static void PlanNodes(
        MapImage image, ReadOnlySpan<GaleNode> nodes, RingRow[] rings, List<MapOperation> before, List<MapOperation> after)
    {
        List<int> changed = Differences(nodes, image.Nodes);
        bool isAnyReplaced = false;
        foreach (int i in changed)
            isAnyReplaced |= image.Nodes[i] != default && nodes[i].IsOtherThan(image.Nodes[i]);
        bool[] inOldRing = isAnyReplaced ? NodesInRings(image) : NoNode;
        bool[] inNewRing = isAnyReplaced ? NodesInRings(rings.Select(r => r.Slots)) : NoNode;

        foreach (int i in changed)
            PlanNode(new NodeIndex((ushort)i), image.Nodes[i], nodes[i], inOldRing[i], inNewRing[i], before, after);
    }

    /// <summary>Adds the steps for one index, before or after the switch of the services, so that no packet reaches a wrong node.</summary>
    private static void PlanNode(
        NodeIndex index, GaleNode present, GaleNode wanted, bool inOldRing, bool inNewRing, List<MapOperation> before,
        List<MapOperation> after)
    {
        bool isReplaced = present.IsOtherThan(wanted);
        if (!isReplaced)
        {
            // Write a stopping node only after the rings. Otherwise its UDP flows would follow the old ring back to it.
            (wanted.Flags.HasFlag(GaleNodeFlag.Leaving) ? after : before).Add(new WriteNode(index, wanted));
            return;
        }

        bool gone = wanted == default;
        List<MapOperation> phase = gone || inOldRing ? after : before;
        if (inOldRing && inNewRing && !gone)
            before.Add(new WriteNode(index, default));
        phase.Add(new ClearNextHop(index));
        phase.Add(new WriteNode(index, wanted));
    }

    /// <summary>
    /// Adds the steps that record which services a node has left. A departure is in the map only while no ring of that service has the
    /// node, which would otherwise lose each UDP flow with its next packet.
    /// </summary>
    private static void PlanDepartures(MapImage image, ForwardingTable table, List<MapOperation> before, List<MapOperation> after)
    {
        Dictionary<Generation, ImmutableArray<ServiceId>> wanted =
            table.Nodes.Where(node => !node.DepartedServices.IsEmpty).ToDictionary(node => node.Generation, node => node.DepartedServices);
        foreach ((Generation node, ImmutableArray<ServiceId> present) in image.Departures)
        {
            ImmutableArray<ServiceId> remaining = [.. present.Intersect(wanted.GetValueOrDefault(node, []))];
            if (remaining.Length < present.Length)
                before.Add(new WriteDepartures(node, remaining));
        }

        foreach ((Generation node, ImmutableArray<ServiceId> services) in wanted)
        {
            if (services.Except(image.Departures.GetValueOrDefault(node, [])).Any())
                after.Add(new WriteDepartures(node, services));
        }
    }

    /// <summary>
    /// Adds the steps that record which drained nodes keep their clients. An entry precedes the ring without its node and outlasts it, or
    /// a client would move in between.
    /// </summary>
    private static void PlanDrains(MapImage image, ForwardingTable table, List<MapOperation> before, List<MapOperation> after)
    {
        Dictionary<Generation, ImmutableArray<ServiceId>> wanted =
            table.Nodes.Where(node => !node.DrainedServices.IsEmpty).ToDictionary(node => node.Generation, node => node.DrainedServices);
        foreach (Generation node in wanted.Keys.Union(image.Drains.Keys))
        {
            ImmutableArray<ServiceId> present = image.Drains.GetValueOrDefault(node, []), next = wanted.GetValueOrDefault(node, []);
            ImmutableArray<ServiceId> both = [.. present.Union(next).OrderBy(id => id.Value)];
            if (both.Length > present.Length)
                before.Add(new WriteDrains(node, both));
            if (both.Length > next.Length)
                after.Add(new WriteDrains(node, next));
        }
    }

    /// <summary>Finds the index of each used ring: one that already has this content, or a free one.</summary>
    private static Dictionary<RingId, RingSlot> AssignRingSlots(
        MapImage image, RingRow[] rings, long nowMs, long graceMs, out List<WriteRing> newRings)
    {
        Dictionary<RingContent, RingSlot> present = [];
        foreach ((RingSlot slot, ImmutableArray<NodeIndex> content) in image.Rings)
            present[RingContent.Of(content)] = slot;
        Dictionary<RingId, RingSlot> slots = [];
        newRings = [];
        int next = 0;
        foreach (RingRow ring in rings)
        {
            if (ring.Slots.Length != GaleLimit.RingSlots)
                throw new PlanException($"ring {ring.Id.Value} has {ring.Slots.Length} slots, not {GaleLimit.RingSlots}");

            if (!present.TryGetValue(RingContent.Of(ring.Slots), out RingSlot found))
            {
                found = NextFree(image, ref next, nowMs, graceMs);
                newRings.Add(new WriteRing(found, ring.Slots));
            }

            slots.Add(ring.Id, found);
        }

        return slots;
    }

    /// <summary>Returns the next ring index that is neither in use nor recently retired.</summary>
    private static RingSlot NextFree(MapImage image, ref int next, long nowMs, long graceMs)
    {
        for (; next < GaleLimit.RingsMax; next++)
        {
            RingSlot slot = new(next);
            if (image.Rings.ContainsKey(slot))
                continue;
            if (image.Retired.TryGetValue(slot, out long since) && nowMs - since < graceMs)
                continue;
            next++;
            return slot;
        }

        throw new PlanException(
            $"no free ring: all {GaleLimit.RingsMax} are in use or were in use until recently; services with the same nodes and weights "
            + "share one");
    }

    /// <summary>Returns a message for each service that does not get an address, a port or its scheduler on this replica.</summary>
    public static ImmutableArray<string> Overlaps(ForwardingTable table, LocalBinding binding) =>
        [.. PortClaims.Of(table, binding, (_, _) => default).Warnings, .. new ServicePolicies(table).Warnings];

    /// <summary>Computes the entries that the maps of services and port ranges should have.</summary>
    private static PortClaims WantedServices(
        ForwardingTable table, LocalBinding binding, SecondRings seconds, Dictionary<RingId, RingSlot> slots)
    {
        Dictionary<string, ushort> firstIds = FirstIds.Of(table);
        return PortClaims.Of(table, binding, (row, family) => new GaleService
        {
            Ring = RingSlotOf(row, seconds.Of(row, family), slots),
            ServiceId = row.Id.Value,
            TargetPort = new Be16(row.Definition.MapsEachPort ? (ushort)(row.Definition.TargetPort - row.Port) : row.Definition.TargetPort),
            Forwarding = row.Forwarding,
            Hash = row.Definition.Hash,
            Flags = FlagsOf(row),
            Extras = ExtrasOf(row),
            FirstId = firstIds.GetValueOrDefault(row.Name),
            Persistence = Copies.ClientTable.TicksOf(row.Persistence),
            ClientBits = row.Persistence?.BitsOf(isIPv4: family == AddressFamily.InterNetwork) ?? 0,
        });
    }

    private static uint RingSlotOf(ServiceRow row, RingId? id, Dictionary<RingId, RingSlot> slots)
    {
        if (id is not { } ring)
            return GaleLimit.RingNone;
        return slots.TryGetValue(ring, out RingSlot slot)
            ? (uint)slot.Value
            : throw new PlanException($"service {row.Name} names ring {ring.Value}, which the table does not have");
    }

    private static GaleServiceFlag FlagsOf(ServiceRow row)
    {
        GaleServiceFlag flags = ServicePolicies.FlagsOf(row);
        if (row.Definition.MapsEachPort)
            flags |= GaleServiceFlag.Range;
        else if (row.Definition.TargetPortSet)
            flags |= GaleServiceFlag.TargetPort;
        if (row.Definition.ProxyProtocol)
            flags |= GaleServiceFlag.Proxy;
        if (!row.Definition.Allow.IsEmpty)
            flags |= GaleServiceFlag.Allow;
        return flags;
    }

    private static GaleServiceExtra ExtrasOf(ServiceRow row)
    {
        GaleServiceExtra extras = GaleServiceExtra.None;
        if (row.Definition.LogConnections)
            extras |= GaleServiceExtra.Logs;
        if (row.Lookup == RingLookup.Turns)
            extras |= GaleServiceExtra.Turns;
        if (row.Persistence is not null)
            extras |= GaleServiceExtra.Persistence;
        if (row.Definition.PerDatagram)
            extras |= GaleServiceExtra.PerDatagram;
        if (row.SynCookies)
            extras |= GaleServiceExtra.Cookies;
        if (row.HasOneWriter)
            extras |= GaleServiceExtra.OneWriter;
        if (row.AwaitsWriter)
            extras |= GaleServiceExtra.NoWriter;
        return extras;
    }

    /// <summary>Adds the steps for port ranges. The programs look into that map only while it has entries.</summary>
    private static void PlanRanges(MapImage image, PortClaims wanted, List<MapOperation> before, List<MapOperation> gone)
    {
        foreach ((GaleRangeKey key, ushort first) in wanted.Ranges)
        {
            if (!image.Ranges.TryGetValue(key, out ushort present) || present != first)
                before.Add(new WriteRange(key, first));
        }

        bool look = wanted.Ranges.Count > 0;
        if (look && !image.RangesLookedInto)
            before.Add(new LookIntoRanges(true));
        if (!look && image.RangesLookedInto)
            gone.Add(new LookIntoRanges(false));
        gone.AddRange(image.Ranges.Keys.Where(key => !wanted.Ranges.ContainsKey(key)).Select(key => new RemoveRange(key)));
    }

    /// <summary>Computes the content that the map of nodes should have.</summary>
    private static void FillWantedNodes(ForwardingTable table, Span<GaleNode> nodes)
    {
        nodes.Clear();
        foreach (NodeRow row in table.Nodes)
        {
            if (row.Index.Value >= nodes.Length)
                throw new PlanException($"node {row.Name} has index {row.Index.Value}, the map holds {nodes.Length}");
            GaleNodeFlag ofServices = (row.DepartedServices.IsEmpty ? GaleNodeFlag.None : GaleNodeFlag.Departed)
                | (row.WatchedServices.IsEmpty ? GaleNodeFlag.None : GaleNodeFlag.Watched);
            nodes[row.Index.Value] = new GaleNode
            {
                Address = GaleAddress.From(row.Address),
                Generation = row.Generation.Value,
                Port = new Be16(row.Port),
                Flags = GaleNodeFlag.Valid | ofServices | row.Flows switch
                {
                    NodeFlows.Refuse => GaleNodeFlag.Refuse,
                    NodeFlows.KeepConnections => GaleNodeFlag.Leaving,
                    _ => GaleNodeFlag.None,
                },
            };
        }
    }

    /// <summary>
    /// Finds the differences of two arrays of the same length. Usually they are almost equal, so equal parts are skipped bytewise.
    /// </summary>
    private static List<int> Differences(ReadOnlySpan<GaleNode> one, ReadOnlySpan<GaleNode> other)
    {
        List<int> indexes = [];
        for (int i = 0; i < one.Length; i++)
        {
            i += MemoryMarshal.AsBytes(one[i..]).CommonPrefixLength(MemoryMarshal.AsBytes(other[i..])) / Unsafe.SizeOf<GaleNode>();
            if (i < one.Length)
                indexes.Add(i);
        }

        return indexes;
    }

    /// <summary>Returns for each node index whether a ring in the maps may contain it.</summary>
    private static bool[] NodesInRings(MapImage image)
    {
        bool[] named = NodesInRings(image.Rings.Values);
        if (!image.Rings.Values.Any(ring => ring.IsEmpty))
            return named;
        // A ring that this process may not read may contain any node.
        for (int i = 0; i < image.Nodes.Length; i++)
            named[i] |= image.Nodes[i] != default;
        return named;
    }

    private static bool[] NodesInRings(IEnumerable<ImmutableArray<NodeIndex>> rings)
    {
        bool[] named = new bool[ushort.MaxValue + 1];
        foreach (ImmutableArray<NodeIndex> ring in rings)
        {
            foreach (NodeIndex node in RingContent.Of(ring).Nodes)
                named[node.Value] = true;
        }

        return named;
    }
}

/// <summary>A table does not fit into the maps.</summary>
public sealed class PlanException(string message) : Exception(message);
