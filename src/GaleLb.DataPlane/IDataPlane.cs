using System.Collections.Immutable;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Tracing;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.DataPlane;

/// <summary>
/// Forwards packets on this replica. All members are thread-safe; calls of <see cref="Apply"/> run one after the other.
/// Disposing releases this process's handles, and forwarding continues as after a crash. <see cref="Stop"/> ends it gracefully.
/// </summary>
public interface IDataPlane : IDisposable
{
    DataPlaneStatus Status { get; }

    /// <summary>As in <see cref="Status"/>, which also lists all nodes and waits while a table is applied.</summary>
    (bool Attached, string? Obstacle) Attachment => (Status.Attached, Status.Obstacle);

    /// <summary>The current addresses that <em>self</em> stands for in a service.</summary>
    ImmutableArray<System.Net.IPAddress> SelfAddresses { get; }

    /// <summary>Whether an address is this machine's own, so that no service gets its control ports and protected ports.</summary>
    bool IsOwnAddress(System.Net.IPAddress address) => SelfAddresses.Contains(address);

    /// <summary>The NAT source addresses with their ports. Empty without source NAT.</summary>
    ImmutableArray<SourceAddressPorts> SourcePorts => [];

    /// <summary>Counts the source ports towards one port of a node; 0 for an unknown node, and without source NAT.</summary>
    int CountSourcePorts(NodeIndex node) => 0;

    /// <summary>Has an action called when an address or interface of this machine may have changed.</summary>
    void WhenNetworkChanged(Action changed)
    {
    }

    /// <summary>Sets the source of the other replicas' addresses. It is read for each table and every second, and must not block.</summary>
    void FollowReplicas(Func<NextHops.OtherReplicas> read)
    {
    }

    /// <summary>
    /// Sets whether nodes and containers may be on the replicas' machines. Until the first call, that is so if
    /// <see cref="ForwardingOptions.SharedMachines"/> is set, or if it was so for the process whose programs this one has taken over.
    /// What the kernel refuses is a warning of <see cref="Status"/>, and is tried again every second.
    /// </summary>
    void ShareMachine(bool isShared)
    {
    }

    /// <summary>Why this replica cannot forward in L2 mode; null if it can.</summary>
    string? L2Obstacle => null;

    /// <summary>
    /// Completes with an error message if only a restart can restore forwarding of all packets. Attached programs continue.
    /// </summary>
    Task<string> Fatal { get; }

    /// <summary>
    /// Writes a forwarding table to the kernel, as far as it differs. After it returns, every new packet sees the new table. L4
    /// flows that the table does not let continue end a moment later.
    /// </summary>
    /// <exception cref="DataPlaneException">The kernel rejected a write. The old table stays in effect where the change was not written
    /// yet. Calling again completes it.</exception>
    ApplyResult Apply(ForwardingTable table);

    Counters ReadCounters();

    /// <summary>The services' part of <see cref="ReadCounters"/>, without a system call for each node.</summary>
    ImmutableArray<ServiceCounter> ReadServiceCounters();

    /// <summary>
    /// The nodes that have not answered the last clients for at least <paramref name="silence"/>, or have refused a connection since the
    /// last one that they accepted. They may be healthy: a single client can cause this.
    /// </summary>
    ImmutableArray<string> ReadUnansweredNodes(TimeSpan silence) => [];

    /// <summary>Null if no programs are loaded.</summary>
    Probes.IPathObserver? Paths => null;

    /// <summary>Finds what is still forwarded to the named nodes; unused ones may be missing. Reads the whole flow table.</summary>
    IReadOnlyDictionary<string, NodeActivity> ReadActivity(IReadOnlySet<string> nodes) => ImmutableDictionary<string, NodeActivity>.Empty;

    /// <summary>Counts packets that this replica has dropped for a blocked range; zeros if the range is not blocked.</summary>
    BlockCounter ReadBlock(ClientPrefix prefix);

    /// <summary>Lists current flows in no particular order. Flows that begin or end meanwhile may be missing.</summary>
    /// <param name="limit">The maximum number of flows.</param>
    ImmutableArray<FlowRow> ListFlows(FlowFilter filter, int limit);

    /// <summary>Counts current flows. This takes some milliseconds for each 100,000 flows.</summary>
    /// <param name="clientsMax">The number of clients with most flows to name.</param>
    FlowCensus CountFlows(FlowFilter filter, int clientsMax) => FlowCensus.Empty;

    /// <summary>Counts the open TCP connections of L2 and L3 by the name of their node. This takes some milliseconds.</summary>
    IReadOnlyDictionary<string, long> CountDirectConnections() => ImmutableDictionary<string, long>.Empty;

    /// <summary>Finds the flow of a client's packet; null if there is none.</summary>
    FlowRow? FindFlow(Protocol protocol, System.Net.IPEndPoint client, System.Net.IPEndPoint service);

    /// <summary>
    /// Ends the matching L4 flows, also those that are copies. Both ends of TCP connections are told as on_node_failure says. Returns how
    /// many flows were open.
    /// </summary>
    /// <exception cref="DataPlaneException">The kernel cannot run the program for it.</exception>
    long EndFlows(FlowFilter filter) => 0;

    /// <summary>Null if no programs are loaded.</summary>
    Connections.IConnectionRecords? ConnectionRecords => null;

    /// <summary>Finds and ends idle connections; null if this replica forwards nothing.</summary>
    IIdleFlows? Idle => null;

    /// <summary>Copies flows from and to other replicas; null unless <see cref="DataPlaneOptions.CopyFlows"/> is set.</summary>
    Copies.IFlowCopier? Copier => null;

    /// <summary>Copies L2 and L3 flows from and to other replicas; null if this replica forwards nothing.</summary>
    Copies.IDirectCopier? DirectCopier => null;

    /// <summary>Returns what persistence remembers of a client; null for nothing.</summary>
    Copies.KeptClient? FindClient(string service, System.Net.IPAddress client) => null;

    /// <summary>
    /// Runs the packet programs on a generated packet and returns their decision. Changes nothing. Returns null if no programs are loaded.
    /// </summary>
    /// <param name="opening">For TCP: true for a SYN, false for an ACK of an open connection.</param>
    /// <exception cref="DataPlaneException">The kernel cannot run the programs.</exception>
    PacketDecision? Explain(Protocol protocol, System.Net.IPEndPoint client, System.Net.IPEndPoint service, bool opening);

    /// <summary>Starts a trace, which runs until it is disposed of. Returns null if another one is running.</summary>
    /// <exception cref="DataPlaneException">The kernel rejected the tracing programs. Forwarding is unchanged.</exception>
    IPacketTrace? TryTrace(PacketFilter wanted);

    /// <summary>Reports that the control plane works, which restarts the timeout of dead_man. Does nothing if dead_man is off.</summary>
    void ConfirmControl();

    /// <summary>False while new connections are refused, because of <see cref="RefuseNewFlows"/> or dead_man.</summary>
    bool TakesNewFlows { get; }

    /// <summary>Refuses new connections or accepts them again. Established ones continue.</summary>
    void RefuseNewFlows(bool on);

    /// <summary>Null if this data plane forwards nothing.</summary>
    Probes.IPublicObserver? Public => null;

    /// <summary>The clock of leases for service addresses. It includes the time while the machine is suspended.</summary>
    TimeSpan LeaseClock { get; }

    /// <summary>False if service addresses would be of no use here, because an interface has no link.</summary>
    bool CanHoldAddresses { get; }

    /// <summary>Returns the interfaces on which service addresses move, or null. The object is the same until they change.</summary>
    /// <param name="evenOne">Whether a single interface is of interest too, because another replica has several.</param>
    State.Addresses.PublicNetworks? ReadPublicNetworks(bool evenOne);

    /// <summary>
    /// Takes the leases of all service addresses that move between replicas: uses held ones, and neither answers for others nor opens
    /// connections to them. Called several times a second, also if nothing has changed.
    /// </summary>
    void HoldAddresses(IReadOnlyList<ServiceAddressLease> leases);

    /// <summary>Attaches the programs that floating addresses need, from now on. Returns why they are missing; null if not.</summary>
    string? FenceFloating() => null;

    /// <summary>
    /// Puts service addresses where a local routing daemon finds and announces them, until their leases are over. Called several times a
    /// second, also if nothing has changed.
    /// </summary>
    void RouteAddresses(IReadOnlyCollection<ServiceAddressLease> leases);

    /// <summary>Drops segments without a flow for some seconds, instead of refusing them. Their copies may be on their way.</summary>
    void ExpectCopies();

    /// <summary>Looks for the sessions of the routing daemon that announces the routed addresses.</summary>
    /// <exception cref="Native.BpfException">The kernel does not list sockets.</exception>
    Netlink.BgpSockets ReadBgpSockets();

    /// <summary>The addresses of either kind that this replica uses now.</summary>
    ImmutableArray<System.Net.IPAddress> HeldAddresses { get; }

    /// <summary>Other machines that have lately answered for addresses for which this replica has a lease.</summary>
    ImmutableArray<AddressConflict> AddressConflicts => [];

    /// <summary>Stops gracefully. The kernel continues to forward for <see cref="ForwardingOptions.ForwardAfterStop"/>.</summary>
    void Stop();
}

/// <summary>The result of <see cref="IDataPlane.Apply"/>.</summary>
/// <param name="Operations">The number of map elements written or deleted; 0 if nothing had changed.</param>
public sealed record ApplyResult(LogIndex Index, string Digest, int Operations, TimeSpan Duration);

/// <param name="Attached">All programs are attached.</param>
/// <param name="Mode">The mode of the public interface.</param>
/// <param name="AppliedIndex">The index of the last table applied by this process; null before the first.</param>
public sealed record DataPlaneStatus(
    bool Attached, XdpMode Mode, ImmutableArray<InterfaceStatus> Interfaces, LogIndex? AppliedIndex, string? TableDigest,
    ImmutableArray<NextHopStatus> NextHops, ImmutableArray<DataPlaneWarning> Warnings)
{
    /// <summary>
    /// Why no packet reaches a node although the programs are attached, and what to do; null if there is no such reason. It is also in
    /// the warnings.
    /// </summary>
    public string? Obstacle { get; init; }

    /// <summary>See <see cref="IDataPlane.ShareMachine"/>.</summary>
    public bool IsMachineShared { get; init; }

    /// <summary>The addresses from which nodes on this machine get L4 connections. Empty if there is no such node.</summary>
    public ImmutableArray<System.Net.IPAddress> LocalSources { get; init; } = [];
}

public enum InterfaceRole : byte
{
    Public = 0,
    Private = 1,
    Both = 2,
}

/// <param name="Mode">Native, Generic or Off.</param>
/// <param name="Attached">Its programs are attached.</param>
public sealed record InterfaceStatus(string Name, int Ifindex, InterfaceRole Role, XdpMode Mode, bool Attached)
{
    /// <summary>Why it has this mode, as a clause for messages; null if there was no choice.</summary>
    public string? Reason { get; init; }

    /// <summary>False if the interface is down, has no carrier, or was deleted.</summary>
    public bool HasLink { get; init; } = true;

    /// <summary>Lists the public interfaces and then this private one. If it is among them, one entry stands for both sides.</summary>
    internal ImmutableArray<InterfaceStatus> Behind(IEnumerable<InterfaceStatus> publicSides) =>
    [
        .. publicSides
            .Select(side => side.Name == Name ? side with { Role = InterfaceRole.Both, Attached = side.Attached && Attached } : side)
            .Append(this).DistinctBy(side => side.Name),
    ];
}

/// <summary>The next hop from this replica to a node.</summary>
/// <param name="Problem">Why there is none; null when resolved.</param>
public sealed record NextHopStatus(NodeIndex Node, string Name, bool Resolved, string? Problem)
{
    /// <summary>Why the node gets no packets of L2 services, as a clause about it; null if it does.</summary>
    public string? L2Obstacle { get; init; }

    /// <summary>Why the second address of the node has no next hop; null if it has one, or if there is no such address.</summary>
    public string? SecondProblem { get; init; }

    /// <summary>The MAC address of the node itself; null if it is unknown, or a router is between.</summary>
    public Layout.MacAddress? Mac { get; init; }
}

/// <summary>The counters of the packet programs since they were first attached.</summary>
public sealed record Counters(
    ImmutableArray<ReasonCounter> Reasons, ImmutableArray<NodeCounter> Nodes, ImmutableArray<ServiceCounter> Services,
    SweeperCounters Sweeper)
{
    /// <summary>
    /// Frames that XDP redirected but that were not transmitted, since this process started. They are also counted as forwarded.
    /// </summary>
    public ulong RedirectErrors { get; init; }
}

/// <param name="Reason">In snake case, as <c>forwarded_l4</c> or <c>drop_no_nodes</c>.</param>
public sealed record ReasonCounter(string Reason, ulong Packets, ulong Bytes);

public readonly record struct BlockCounter(ulong Packets, ulong Bytes);

public sealed record TrafficCounter(
    ulong Connections, ulong PacketsToNode, ulong BytesToNode, ulong PacketsFromNode, ulong BytesFromNode, ulong Refused)
{
    public TrafficCounter Plus(TrafficCounter other) => new(
        Connections + other.Connections, PacketsToNode + other.PacketsToNode, BytesToNode + other.BytesToNode,
        PacketsFromNode + other.PacketsFromNode, BytesFromNode + other.BytesFromNode, Refused + other.Refused);
}

/// <summary>The traffic of a node at its current map index.</summary>
public sealed record NodeCounter(NodeIndex Node, string Name, TrafficCounter Traffic)
{
    /// <summary>The open connections of a node with max_connections; null for others.</summary>
    public long? Open { get; init; }
}

public sealed record ServiceCounter(ServiceId Service, string Name, TrafficCounter Traffic);

/// <param name="Flows">Confirmed flows that had not ended at the last complete pass.</param>
/// <param name="Expired">Flows deleted because their timeout had passed.</param>
/// <param name="Orphans">Entries deleted because the entry of the other direction was gone.</param>
public readonly record struct SweeperCounters(long Flows, long HalfOpen, long Expired, long Orphans, long Sweeps);

/// <summary>One flow through this replica.</summary>
/// <param name="State">In snake case, as <c>established</c>.</param>
/// <param name="Age">Null from 48 days on.</param>
/// <param name="Idle">The time since the last packet in either direction.</param>
public sealed record FlowRow(
    Protocol Protocol, System.Net.IPEndPoint Client, System.Net.IPEndPoint Service, System.Net.IPEndPoint Source,
    System.Net.IPEndPoint Node,
    NodeIndex NodeIndex, ServiceId ServiceId, string State, TimeSpan? Age, TimeSpan Idle)
{
    /// <summary>GaleLB has ended it: packets of both sides are answered as on_node_failure says.</summary>
    public bool WasEnded { get; init; }
}
