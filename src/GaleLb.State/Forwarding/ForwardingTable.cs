using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Blocks;
using GaleLb.State.Log;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.State.Forwarding;

public enum Protocol : byte
{
    Tcp = 6,
    Udp = 17,
}

public enum ForwardingMode : byte
{
    L4 = 0,
    L3 = 1,
    L2 = 2,
}

public enum HashPolicy : byte
{
    FiveTuple = 0,
    Source = 1,
}

/// <summary>The index of a node in the BPF maps. It is assigned at registration, and reused only with a higher generation.</summary>
public readonly record struct NodeIndex(ushort Value);

/// <summary>
/// Distinguishes successive users of a <see cref="NodeIndex"/>. A flow with an earlier generation does not belong to the current node.
/// </summary>
public readonly record struct Generation(uint Value);

/// <summary>The id of a service address in the BPF maps, assigned when the service is added.</summary>
public readonly record struct ServiceId(ushort Value)
{
    /// <summary>The size of the maps allows more than twice <see cref="ForwardingTable.AddressesMax"/>.</summary>
    public const ushort Max = 4095;
}

/// <summary>
/// The id of a ring, from 1. It is the lowest one that neither the previous nor this table uses. Services with the same nodes, weights and
/// scheduler share a ring. A changed ring gets another id, so that replacing it only changes the row of the service. An id can be used
/// again later with other slots, so after skipped tables the slots must be compared.
/// </summary>
public readonly record struct RingId(uint Value);

/// <summary>What happens to the existing flows of a node.</summary>
public enum NodeFlows : byte
{
    /// <summary>Existing flows continue. Whether the node gets new ones depends only on the ring.</summary>
    Keep = 0,

    /// <summary>
    /// The node is given up: after flow_grace, a removal or a ban. The next packet of either side gets the response of on_node_failure.
    /// </summary>
    Refuse = 1,

    /// <summary>
    /// The node has reported that it will stop. Existing connections can end there, but UDP packets go to the node that the ring selects.
    /// Requires state version <see cref="StateVersions.LeavingNodes"/>.
    /// </summary>
    KeepConnections = 2,

    /// <summary>
    /// flow_grace has passed, but the node may still serve the clients that it has. Each connection of its
    /// <see cref="NodeRow.WatchedServices"/> ends once it has sent no data on it for <see cref="ActiveConnections.SilenceMs"/>. Requires
    /// state version <see cref="StateVersions.SilentFlows"/>.
    /// </summary>
    RefuseSilent = 3,
}

/// <summary>
/// A node in the forwarding table. <paramref name="Port"/> is for services whose target port was not set explicitly; 0 means the target
/// port.
/// </summary>
public sealed record NodeRow(NodeIndex Index, Generation Generation, string Name, IPAddress Address, ushort Port, NodeFlows Flows)
{
    /// <summary>How many connections a replica opens to the node at most; 0 for no limit.</summary>
    public uint MaxConnections { get; init; }

    /// <summary>
    /// The rows of services whose flows to the node end, in order. UDP packets go to the node that the ring selects. TCP connections get
    /// the response of on_node_failure.
    /// </summary>
    public ImmutableArray<ServiceId> DepartedServices { get; init; } = [];

    /// <summary>
    /// Of a node that is out: the rows of services to which <see cref="NodeFlows.RefuseSilent"/> applies or may come to apply, in order.
    /// </summary>
    public ImmutableArray<ServiceId> WatchedServices { get; init; } = [];

    /// <summary>The rows of services whose persistent clients open new flows to the node although it is drained, in order.</summary>
    public ImmutableArray<ServiceId> DrainedServices { get; init; } = [];

    /// <summary>
    /// Set in the row of a second address: the index of the node's first. Rings name that index, and it has the limit of both.
    /// </summary>
    public NodeIndex? SecondOf { get; init; }

    /// <summary>The rows of services whose new flows avoid this second address, in order.</summary>
    public ImmutableArray<ServiceId> FailingServices { get; init; } = [];

    /// <summary>Whether the node has left this place. Packets do not depend on that, so it is not part of the digest.</summary>
    public bool IsFormer { get; init; }

    /// <summary>Whether an operator has banned the node. This is not part of the digest either.</summary>
    public bool IsBanned { get; init; }

    /// <summary>Distinguishes the places of one name. The present places of a node have its name as the key.</summary>
    public string Key => IsFormer ? KeyOfFormer(Name, Generation) : Name;

    internal static string KeyOfFormer(string name, Generation generation) => $"{name} {generation.Value}";
}

public static class NodeRows
{
    /// <summary>Returns the rows of second addresses, by the index of the first ones.</summary>
    public static ILookup<NodeIndex, NodeRow> Seconds(this IEnumerable<NodeRow> rows) =>
        rows.Where(row => row.SecondOf is not null).ToLookup(row => row.SecondOf!.Value);

    /// <summary>
    /// Returns the current row of each node. A node that has moved to another address also has a row for the old one, until the flows there
    /// are given up. Rows of second addresses are left out.
    /// </summary>
    public static IEnumerable<NodeRow> Present(this IEnumerable<NodeRow> rows)
    {
        OrderedDictionary<string, NodeRow> present = new(rows.TryGetNonEnumeratedCount(out int count) ? count : 0, StringComparer.Ordinal);
        foreach (NodeRow row in rows.Where(row => row.SecondOf is null))
        {
            if (!present.TryAdd(row.Name, row) && IsNewer(row, present[row.Name]))
                present[row.Name] = row;
        }

        return present.Values;

        static bool IsNewer(NodeRow row, NodeRow other) =>
            row.IsFormer == other.IsFormer ? row.Generation.Value > other.Generation.Value : other.IsFormer;
    }
}

/// <summary>
/// One address of a service, with its protocol and its ports. If <paramref name="Address"/> is null (<em>self</em>), each
/// replica uses its own public address, which is therefore not part of the table.
/// </summary>
/// <param name="Definition">
/// The <see cref="ServiceRecord.Forwarded"/> definition. Packets may depend only on its keys with
/// <see cref="Keys.Key{TOwner}.ReachesPackets"/>, because the digest of the table has no others.
/// </param>
public sealed record ServiceRow(ServiceId Id, IPAddress? Address, ServiceDefinition Definition, RingId? Ring)
{
    /// <summary>
    /// Whether the service answers floods with SYN cookies. Packets follow this, and not the key, because it also depends on the state
    /// version.
    /// </summary>
    public bool SynCookies { get; init; }

    /// <summary>Whether new connections need a replica that has had the newest table within <see cref="FirstScheduler.Lease"/>.</summary>
    public bool HasOneWriter { get; init; }

    /// <summary>Whether new connections must wait, because an unheard balancer may still send some to the former writer.</summary>
    public bool AwaitsWriter { get; init; }

    public string Name => Definition.Name;

    public ushort Port => Definition.Port;

    public ServicePorts Ports => Definition.Ports;

    public bool IsRange => Definition.IsRange;

    public Protocol Protocol => Definition.Protocol;

    public ForwardingMode Forwarding => Definition.Forwarding;

    public RingLookup Lookup => Definition.Scheduler.Implementation().Lookup;

    /// <summary>Null if no client is remembered.</summary>
    public Persistence? Persistence => Definition.Persistence.TimeMs == 0 ? null : Definition.Persistence;

    /// <summary>Whether the ring and a hash do not determine the node of a new flow.</summary>
    public bool HasOwnChoice => this is not { Lookup: RingLookup.Hash, Definition.PerDatagram: false, Persistence: null };

    /// <summary>The group that may read the records of connections; null for none. It is not a part of the digest.</summary>
    public string? LogGroup => Definition is { LogConnections: true, Group.Length: > 0 } ? Definition.Group : null;

    public bool Has(int port) => Ports.Has(port);

    /// <summary>
    /// Returns the port on which a node receives packets that clients send to <paramref name="port"/>. With
    /// <see cref="ServiceDefinition.MapsEachPort"/>, the ports keep their distances.
    /// </summary>
    public ushort PortAt(NodeRow node, ushort port)
    {
        if (Forwarding != ForwardingMode.L4)
            return port;
        return Definition.MapsEachPort ? (ushort)(Definition.TargetPort + (port - Port)) : Definition.PortOn(node.Port);
    }
}

/// <summary>A ring with <see cref="ForwardingTable.RingSlots"/> slots (a prime number), each of which names a node.</summary>
public sealed record RingRow(RingId Id, ImmutableArray<NodeIndex> Slots)
{
    /// <summary>
    /// The nodes of a ring for <see cref="RingLookup.FewestConnections"/>, in the order of their names; empty for other rings.
    /// </summary>
    public ImmutableArray<RingWeight> Weights { get; init; } = [];
}

/// <param name="Weight">The weight in the service times the percentage of a slow start: 20 to 100,000.</param>
public readonly record struct RingWeight(NodeIndex Node, uint Weight);

/// <summary>
/// The table with which all replicas forward packets. It is a pure function of the log up to <see cref="Index"/>. Rows are in order of
/// their ids.
/// </summary>
public sealed record ForwardingTable(
    LogIndex Index, ImmutableArray<ServiceRow> Services, ImmutableArray<RingRow> Rings, ImmutableArray<NodeRow> Nodes)
{
    public const int RingSlots = 65_537;
    public const int NodesMax = 16_384;

    /// <summary>
    /// The maximum number of services. Each can have its own ring. The kernel has space for twice as many, so that all of them can be
    /// replaced at once.
    /// </summary>
    public const int ServicesMax = 512;

    /// <summary>The maximum number of rows in <see cref="Services"/>, one for each address. Their ids go from 1 to this number.</summary>
    public const int AddressesMax = 2_000;

    /// <summary>The maximum number of rows in a state of this version.</summary>
    public static int AddressesMaxIn(uint stateVersion) => stateVersion >= StateVersions.ManyAddresses ? AddressesMax : ServicesMax;

    /// <summary>Client ranges whose packets are dropped, in order of address and length.</summary>
    public ImmutableArray<ClientPrefix> Blocks { get; init; } = [];

    /// <summary>
    /// The seed of the hash that selects the slot of a flow. With equal seeds, all replicas select the same slot. Without knowing the seed,
    /// clients cannot choose packets that share a slot. 0 before state version <see cref="StateVersions.HashSeed"/>.
    /// </summary>
    public uint HashSeed { get; init; }

    /// <summary>The SHA-256 digest of the encoded rows and the seed, but not of <see cref="Index"/>; 64 hexadecimal digits.</summary>
    public required string Digest { get; init; }
}
