using System.Collections.Immutable;
using System.Net;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.NextHops;
using GaleLb.DataPlane.Pins;
using GaleLb.DataPlane.Planning;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Maps;

/// <summary>Typed access to the maps of the loaded programs. Executes plans and reads back the content of the maps.</summary>
internal sealed class KernelMaps(BpfObject obj, PinDirectory pins) : IDisposable
{
    /// <summary>Protects the single element of the map, of which several threads change parts. No other lock may be taken inside.</summary>
    private readonly Lock _configuring = new();

    public BpfMap Services { get; } = obj.OpenMap("services");

    public BpfMap ServiceRanges { get; } = obj.OpenMap("service_ranges");

    public BpfMap Rings { get; } = obj.OpenMap("rings");

    public BpfMap RingAbsent { get; } = obj.OpenMap("ring_absent");

    public BpfMap Nodes { get; } = obj.OpenMap("nodes");

    public BpfMap NodeDepartures { get; } = obj.OpenMap("node_departures");
    public BpfMap NodeDrains { get; } = obj.OpenMap("node_drains");

    public BpfMap ServicePolicies { get; } = obj.OpenMap("service_policies");

    public BpfMap ServiceMembers { get; } = obj.OpenMap("service_members");

    public BpfMap NextHops { get; } = obj.OpenMap("next_hops");

    public BpfMap NodeSilence { get; } = obj.OpenMap("node_silence");

    public BpfMap Handshakes { get; } = obj.OpenMap("handshakes");

    public BpfMap Probes { get; } = obj.OpenMap("probes");

    public NodeLimits Limits { get; } = OpenLimits(obj);

    /// <summary>The buckets of the flow table.</summary>
    public BpfMap Flows { get; } = obj.OpenMap(FlowTable.Buckets);

    public BpfMap DatagramNodes { get; } = obj.OpenMap("datagram_nodes");

    public BpfMap FlowNodes { get; } = obj.OpenMap("flow_nodes");

    public BpfMap Sweep { get; } = obj.OpenMap("sweep");

    public BpfMap Blocks { get; } = obj.OpenMap("blocks");

    public BpfMap AllowedClients { get; } = obj.OpenMap("allowed_clients");

    public CounterPages<GaleCounter> Blocked { get; } = new(obj, pins, "block_pages", GaleLimit.BlockPage);

    public BpfMap PublicMac { get; } = obj.OpenMap("public_mac");

    public BpfMap ClientRoutes { get; } = obj.OpenMap("client_routes");

    public BpfMap Machine { get; } = obj.OpenMap("machine");

    public BpfMap OwnAddresses { get; } = obj.OpenMap("own_addresses");

    public BpfMap ReplicaMacs { get; } = obj.OpenMap("replica_macs");

    public BpfMap ReplicaAddresses { get; } = obj.OpenMap("replica_addresses");

    public SmallTables Small { get; } = new(obj);

    public FloodTable Floods { get; } = new(obj);

    public IdleTimeoutArray IdleTimeoutArray { get; } = new(obj);

    public BpfMap DeadMan { get; } = obj.OpenMap("dead_man");

    public BpfMap ForwardUntil { get; } = obj.OpenMap("forward_until");

    public BpfMap KeepUntil { get; } = obj.OpenMap("keep_until");

    public BpfMap AddressLeases { get; } = obj.OpenMap("address_leases");

    public BpfMap Config { get; } = obj.OpenMap("config");

    public BpfMap Reasons { get; } = obj.OpenMap("reason_stats");

    public CounterPages<GaleTraffic> Traffic { get; } = new(obj, pins, "traffic_pages", GaleLimit.TrafficPage);

    /// <summary>Whether the process that pinned these maps was stopped and left them to forward for a while.</summary>
    public static bool IsStopped(PinDirectory pins) => ReadConfig(pins) is { } config && config.Flags.HasFlag(GaleConfigFlag.Stopped);

    /// <summary>The configuration in the pinned maps of an earlier process; null if there is none or it was never written.</summary>
    public static GaleConfig? ReadConfig(PinDirectory pins)
    {
        string path = pins.Path("config");
        if (!PinDirectory.Has(path))
            return null;
        using BpfMap pinned = BpfMap.OpenPinned(path);
        return pinned.TryLookUp(0u, out GaleConfig config) && config.FlowSets > 0 ? config : null;
    }

    /// <summary>
    /// Returns the interfaces through which the programs of an earlier process reached nodes. Empty if there was no such process.
    /// </summary>
    public static ImmutableHashSet<int> ReadHopInterfaces(PinDirectory pins)
    {
        string path = pins.Path("next_hops");
        if (!PinDirectory.Has(path))
            return [];
        using BpfMap pinned = BpfMap.OpenPinned(path);
        return [.. ReadAll<uint, GaleNextHop>(pinned).Where(hop => hop.Value is { State: GaleNextHopState.Resolved, IsLocal: 0 })
            .Select(hop => (int)hop.Value.Ifindex)];
    }

    /// <summary>Returns the moving addresses that an earlier process knew. Empty if its map is missing or has other keys.</summary>
    public static ImmutableHashSet<IPAddress> ReadLeasedAddresses(PinDirectory pins)
    {
        string path = pins.Path("address_leases");
        if (!PinDirectory.Has(path))
            return [];
        using BpfMap pinned = BpfMap.OpenPinned(path);
        return pinned.Info.KeySize == Unsafe.SizeOf<GaleAddress>() ? [.. pinned.Keys<GaleAddress>().Select(key => key.ToIPAddress())] : [];
    }

    /// <summary>Executes the steps in order, with consecutive steps of the same kind in one call, and records them in the image.</summary>
    public void Execute(ImmutableArray<MapOperation> plan, MapImage image, long nowMs)
    {
        Small.ForbidCopiesOfServices();
        for (int at = 0; at < plan.Length;)
        {
            int end = at + 1;
            while (end < plan.Length && plan[end].GetType() == plan[at].GetType() && !IsSameEntry(plan[end - 1], plan[end]))
                end++;
            ReadOnlySpan<MapOperation> run = plan.AsSpan()[at..end];
            ExecuteRun(run);
            foreach (MapOperation operation in run)
                image.Record(operation, nowMs);
            at = end;
        }

        Small.AllowCopiesOfServices();
    }

    /// <summary>
    /// Reads the maps of an earlier process. A ring that this process may not open is treated as unknown and is replaced.
    /// </summary>
    public MapImage ReadImage(long nowMs)
    {
        MapImage image = new();
        foreach ((GaleServiceKey key, GaleService value) in ReadAll<GaleServiceKey, GaleService>(Services))
            image.Services[key] = value;
        foreach ((uint index, GaleNode node) in ReadAll<uint, GaleNode>(Nodes))
            image.Nodes[index] = node;
        HashSet<uint> named = [.. image.Services.Values.Select(s => s.Ring)];
        for (uint slot = 0; slot < Rings.Info.MaxEntries; slot++)
        {
            if (!Rings.TryLookUp(slot, out uint mapId))
                continue;
            if (named.Contains(slot))
                image.Rings[new RingSlot((int)slot)] = ReadRing(mapId);
            else
                image.Retired[new RingSlot((int)slot)] = nowMs;
        }

        ReadServicesOfNodes(NodeDepartures, image.Departures);
        ReadServicesOfNodes(NodeDrains, image.Drains);
        foreach ((uint id, GaleServicePolicy policy) in ReadAll<uint, GaleServicePolicy>(ServicePolicies).Where(p => p.Value != default))
            image.Policies[new ServiceId((ushort)id)] = policy;
        foreach ((MemberKey key, GaleMember member) in ReadAll<MemberKey, GaleMember>(ServiceMembers))
            image.Members[key] = member;
        ReadBlocks(image);
        foreach (GaleRangeKey key in ServiceRanges.Keys<GaleRangeKey>())
        {
            if (ServiceRanges.TryLookUp(key, out Be16 first))
                image.Ranges[key] = first.Host;
        }

        image.Allowed.UnionWith(AllowedClients.Keys<GaleAllowedKey>());
        Config.TryLookUp(0u, out GaleConfig config);
        image.RangesLookedInto = config.Flags.HasFlag(GaleConfigFlag.Ranges);
        image.BlocksEnforced = config.Flags.HasFlag(GaleConfigFlag.Blocks);
        image.HashSeed = config.HashSeed;
        return image;
    }

    public void WriteNextHops(ImmutableArray<(NodeIndex Node, GaleNextHop Value)> changed) =>
        NextHops.UpdateBatch<uint, GaleNextHop>(
            [.. changed.Select(c => (uint)c.Node.Value)], [.. changed.Select(c => c.Value)]);

    /// <summary>Writes the addresses first, so that no client on a replica's machine is taken for a loop.</summary>
    public void WriteSenders(ReplicaSenders senders)
    {
        WriteKeys<GaleAddress>(ReplicaAddresses, [.. senders.Addresses.Select(GaleAddress.From)]);
        WriteKeys<ulong>(ReplicaMacs, [.. senders.Macs.Select(mac => mac.AsInFrame())]);
        SetFlag(GaleConfigFlag.ReplicaMacs, on: senders.Macs.Count > 0);
    }

    public void WriteOwnAddresses(IEnumerable<IPAddress> addresses) =>
        WriteKeys<GaleAddress>(OwnAddresses, [.. addresses.Select(GaleAddress.From)]);

    public void ChangeMachine(Func<GaleMachine, GaleMachine> change)
    {
        lock (_configuring)
        {
            Machine.TryLookUp(0u, out GaleMachine machine);
            Machine.Update(0u, change(machine));
        }
    }

    /// <summary>Frees the memory of retired rings.</summary>
    public void ReleaseRings(IReadOnlyCollection<RingSlot> slots)
    {
        uint[] keys = [.. slots.Select(s => (uint)s.Value)];
        if (keys.Length == 0)
            return;
        try
        {
            Rings.DeleteBatch<uint>(keys);
        }
        catch (BpfException e) when (e.Errno is BpfMap.NotSupported or Errno.EOPNOTSUPP)
        {
            foreach (uint key in keys)
                Rings.Delete(key);
        }
    }

    public void Dispose()
    {
        foreach (BpfMap map in new[]
                 {
                     Services, ServiceRanges, Rings, RingAbsent, Nodes, NextHops, NodeSilence, Flows, DatagramNodes, Sweep, Blocks,
                         AllowedClients, PublicMac, DeadMan, ForwardUntil, AddressLeases, Config, Reasons,
                         NodeDepartures, NodeDrains, ServicePolicies, ServiceMembers, ReplicaMacs, ReplicaAddresses,
                         Machine, OwnAddresses, KeepUntil, Handshakes, Probes, FlowNodes, ClientRoutes,
                 })
        {
            map.Dispose();
        }

        Small.Dispose();
        Floods.Dispose();
        IdleTimeoutArray.Dispose();
        Limits.Dispose();
        Traffic.Dispose();
        Blocked.Dispose();
    }

    private static NodeLimits OpenLimits(BpfObject obj)
    {
        using BpfMap map = obj.OpenMap("node_limits"), givenUp = obj.OpenMap("node_given_up");
        return new NodeLimits(map.MapMemory(), givenUp.MapMemory());
    }

    private static void WriteKeys<TKey>(BpfMap map, HashSet<TKey> wanted)
        where TKey : unmanaged
    {
        IReadOnlyList<TKey> present = map.Keys<TKey>();
        foreach (TKey key in present.Except(wanted))
            map.Delete(key);
        foreach (TKey key in wanted.Except(present))
            map.Update(key, 0u);
    }

    private static bool IsSameEntry(MapOperation first, MapOperation second) =>
        first is WriteNode a && second is WriteNode b && a.Index == b.Index;

    private static IEnumerable<(TKey Key, TValue Value)> ReadAll<TKey, TValue>(BpfMap map)
        where TKey : unmanaged
        where TValue : unmanaged
    {
        TKey[] keys = new TKey[4096];
        TValue[] values = new TValue[keys.Length];
        BpfBatchCursor cursor = new();
        while (!cursor.AtEnd)
        {
            int count = map.LookUpBatch<TKey, TValue>(cursor, keys, values);
            for (int i = 0; i < count; i++)
                yield return (keys[i], values[i]);
        }
    }

    private static ImmutableArray<NodeIndex> ReadRing(uint mapId)
    {
        try
        {
            using BpfMap ring = BpfMap.OpenById(mapId);
            using BpfMappedArray memory = ring.MapMemory();
            return [.. MemoryMarshal.Cast<byte, NodeIndex>(memory.Bytes)[..GaleLimit.RingSlots]];
        }
        catch (BpfException e) when (e.Errno is Errno.EPERM or Errno.ENOENT)
        {
            return [];
        }
    }

    private void ExecuteRun(ReadOnlySpan<MapOperation> run)
    {
        switch (run[0])
        {
            case WriteRing:
                WriteRings(run);
                break;
            case WriteNode:
                WriteElements<uint, GaleNode>(Nodes, run, o => (((WriteNode)o).Index.Value, ((WriteNode)o).Value));
                break;
            case WriteDepartures:
                foreach (WriteDepartures departures in run.ToArray().Cast<WriteDepartures>())
                    WriteServicesOfNode(NodeDepartures, departures.Node, departures.Services);
                break;
            case WriteDrains:
                foreach (WriteDrains drains in run.ToArray().Cast<WriteDrains>())
                    WriteServicesOfNode(NodeDrains, drains.Node, drains.Services);
                break;
            case WritePolicy:
                WriteElements<uint, GaleServicePolicy>(ServicePolicies, run, o => (((WritePolicy)o).Service.Value, ((WritePolicy)o).Value));
                break;
            case WriteMember:
                foreach (MapOperation operation in run)
                    Write((WriteMember)operation);
                break;
            case ClearNextHop:
                WriteElements<uint, GaleNextHop>(NextHops, run, o => (((ClearNextHop)o).Index.Value, default));
                break;
            case WriteService:
                WriteElements(Services, run, o => (((WriteService)o).Key, ((WriteService)o).Value));
                break;
            case RemoveServiceEntry:
                Services.DeleteBatch<GaleServiceKey>([.. run.ToArray().Select(o => ((RemoveServiceEntry)o).Key)]);
                break;
            case WriteRange:
                foreach (MapOperation operation in run)
                    ServiceRanges.Update(((WriteRange)operation).Key, new Be16(((WriteRange)operation).First));
                break;
            case RemoveRange:
                foreach (MapOperation operation in run)
                    ServiceRanges.Delete(((RemoveRange)operation).Key);
                break;
            case LookIntoRanges look:
                SetFlag(GaleConfigFlag.Ranges, look.On);
                break;
            case WriteAllowed:
                foreach (MapOperation operation in run)
                    AllowedClients.Update(((WriteAllowed)operation).Key, 0u);
                break;
            case RemoveAllowed:
                foreach (MapOperation operation in run)
                    AllowedClients.Delete(((RemoveAllowed)operation).Key);
                break;
            case WriteBlock:
                // Without batches, which kernel 5.10 does not support for this map type.
                foreach (MapOperation operation in run)
                    Write((WriteBlock)operation);
                break;
            case RemoveBlock:
                foreach (MapOperation operation in run)
                    Blocks.Delete(((RemoveBlock)operation).Key);
                break;
            case EnforceBlocks enforce:
                SetFlag(GaleConfigFlag.Blocks, enforce.On);
                break;
            case WriteHashSeed hash:
                ChangeConfig(config => config with { HashSeed = hash.Seed });
                break;
            case RetireRing:
                break;
            default:
                throw new ArgumentException($"unknown operation {run[0]}", nameof(run));
        }
    }

    private void ReadBlocks(MapImage image)
    {
        foreach (GaleBlockKey key in Blocks.Keys<GaleBlockKey>())
        {
            if (Blocks.TryLookUp(key, out uint index))
                image.Blocks[key] = new BlockIndex((int)index);
        }
    }

    private static void ReadServicesOfNodes(BpfMap map, Dictionary<Generation, ImmutableArray<ServiceId>> byNode)
    {
        foreach (uint generation in map.Keys<uint>())
        {
            if (map.TryLookUp(generation, out GaleDepartures services))
                byNode[new Generation(generation)] = services.ToIds();
        }
    }

    private static void WriteServicesOfNode(BpfMap map, Generation node, ImmutableArray<ServiceId> services)
    {
        if (services.IsEmpty)
            map.Delete(node.Value);
        else
            map.Update(node.Value, GaleDepartures.Of(services));
    }

    private void Write(WriteMember member)
    {
        if (member.Value == default)
            ServiceMembers.Delete(member.Key);
        else
            ServiceMembers.Update(member.Key, member.Value);
    }

    private void Write(WriteBlock block)
    {
        uint index = (uint)block.Index.Value;
        Blocked.Clear(index);
        Blocks.Update(block.Key, index);
    }

    /// <summary>Sets one flag of the active configuration.</summary>
    public void SetFlag(GaleConfigFlag flag, bool on) =>
        ChangeConfig(config => config with { Flags = on ? config.Flags | flag : config.Flags & ~flag });

    /// <summary>Whether flows are on their way here, so that segments without one are dropped for a while instead of refused.</summary>
    public void ExpectFlows(bool on) => SetFlag(GaleConfigFlag.Moving, on);

    /// <summary>Changes the active configuration.</summary>
    public void ChangeConfig(Func<GaleConfig, GaleConfig> change)
    {
        lock (_configuring)
        {
            Config.TryLookUp(0u, out GaleConfig config);
            Config.Update(0u, change(config));
        }
    }

    private static void WriteElements<TKey, TValue>(
        BpfMap map, ReadOnlySpan<MapOperation> run, Func<MapOperation, (TKey Key, TValue Value)> element)
        where TKey : unmanaged
        where TValue : unmanaged
    {
        TKey[] keys = new TKey[run.Length];
        TValue[] values = new TValue[run.Length];
        for (int i = 0; i < run.Length; i++)
            (keys[i], values[i]) = element(run[i]);
        map.UpdateBatch<TKey, TValue>(keys, values);
    }

    /// <summary>
    /// Fills the inner maps through mapped memory and publishes all of them in one call. Separate calls would each wait for all readers.
    /// </summary>
    private void WriteRings(ReadOnlySpan<MapOperation> run)
    {
        List<BpfMap> inner = [];
        try
        {
            uint[] slots = new uint[run.Length];
            for (int i = 0; i < run.Length; i++)
            {
                WriteRing ring = (WriteRing)run[i];
                BpfMap map = BpfMap.Create(
                    BpfMapType.Array, "ring", sizeof(uint), GaleLimit.RingSlots * sizeof(ushort), 1, BpfMap.Mmapable);
                inner.Add(map);
                using (BpfMappedArray memory = map.MapMemory())
                    MemoryMarshal.AsBytes(ring.Nodes.AsSpan()).CopyTo(memory.Bytes);
                slots[i] = (uint)ring.Slot.Value;
                // Write this before the ring. It is read only after a service refers to the ring.
                RingAbsent.Update(slots[i], GaleRingAbsent.Of(ring.Nodes.AsSpan()));
            }

            Rings.UpdateInners(slots, inner);
        }
        finally
        {
            inner.ForEach(m => m.Dispose());
        }
    }
}
