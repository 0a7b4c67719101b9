using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Netlink;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.NextHops;

/// <summary>
/// Computes the next hop to each node from routes, interfaces and neighbour entries. Pure: takes netlink messages, returns
/// changed values and addresses to probe. Not thread-safe.
/// </summary>
/// <remarks>
/// Forwarded packets do not use the kernel's neighbour table. So the kernel may delete an entry that is in use, and a flush marks all
/// entries as failed. The last valid next hop is therefore kept for <see cref="HoldMs"/> while the kernel resolves the neighbour again.
/// </remarks>
public sealed class NextHopTable(NatSources sources, PublicHook hook)
{
    /// <summary>Long enough for three probes of the kernel, one second apart.</summary>
    public const long HoldMs = 3_500;

    private readonly Dictionary<int, Link> _links = [];
    private readonly Dictionary<NeighbourKey, Neighbour> _neighbours = [];
    private readonly HashSet<InterfaceAddress> _addresses = [];
    private readonly SortedDictionary<ushort, Entry> _entries = [];

    /// <summary>The addresses of new and returning nodes, until <see cref="TakeDoubtfulNeighbours"/>.</summary>
    private readonly HashSet<IPAddress> _arrivals = [];

    /// <summary>The first nodes are no arrivals, because they may have been in use before this process.</summary>
    private bool _hasHadNodes;
    private bool _networkChanged;

    /// <summary>Null if a node or its problem has changed since <see cref="Snapshot"/>.</summary>
    private Lazy<ImmutableArray<NextHopStatus>>? _status;
    private NatSources _sources = sources;

    /// <summary>Null until they are set.</summary>
    public OtherReplicas? Replicas { get; set; }

    /// <summary>The interface at which nodes on this machine get their packets; null unless it is shared.</summary>
    public int? LocalIfindex { get; set; }

    /// <summary>The IP versions of the nodes that are reached on this machine, as of the last <see cref="Decide"/>.</summary>
    public ImmutableArray<AddressFamily> LocalFamilies { get; private set; } = [];

    /// <summary>As of the last <see cref="Decide"/>. Null until replicas and nodes are set: those in the maps stay.</summary>
    public ReplicaSenders? Senders { get; private set; }

    /// <summary>A route, address or interface changed, so the routes to all nodes must be read again.</summary>
    public bool RoutesChanged { get; private set; } = true;

    public IEnumerable<NodeRow> Nodes => _entries.Values.Select(e => e.Node);

    /// <summary>Returns null if there is no such interface, or if the kernel did not report its MTU.</summary>
    public Link? LinkOf(int ifindex) => _links.TryGetValue(ifindex, out Link? link) && link.Mtu != 0 ? link : null;

    public bool HasUnresolved => _entries.Values.Any(e => e.Resolution.Problem is not null || e.Resolution.IsAsking);

    /// <summary>
    /// Sets the nodes of a table. Returns those whose route must be read: they are new, have another address, or reading failed the last
    /// time.
    /// </summary>
    public ImmutableArray<NodeRow> SetNodes(ImmutableArray<NodeRow> nodes)
    {
        _status = null;
        if (_hasHadNodes)
            NoteArrivals(nodes);
        _hasHadNodes |= !nodes.IsEmpty;
        HashSet<ushort> present = [];
        foreach (NodeRow node in nodes)
        {
            present.Add(node.Index.Value);
            if (_entries.TryGetValue(node.Index.Value, out Entry? entry) && entry.Node.Address.Equals(node.Address)
                && entry.Node.Generation == node.Generation)
            {
                entry.Node = node;
                continue;
            }

            _entries[node.Index.Value] = new Entry(node);
        }

        foreach (ushort index in _entries.Keys.Where(i => !present.Contains(i)).ToArray())
            _entries.Remove(index);
        return [.. _entries.Values.Where(e => e.Route is null).Select(e => e.Node)];
    }

    /// <summary>
    /// Returns the neighbour entries of nodes that have arrived since the last call. They may have the MAC address of a former machine,
    /// which the kernel would go on using for up to a minute. The entries of replicas are always in use, and therefore current.
    /// </summary>
    public ImmutableArray<NeighbourKey> TakeDoubtfulNeighbours()
    {
        if (_arrivals.Count == 0)
            return [];
        _arrivals.ExceptWith((Replicas ?? OtherReplicas.None).Addresses.Select(replica => replica.Address));
        IEnumerable<Neighbour> learned = _neighbours.Values.Where(neighbour => neighbour is { IsUsable: true, IsFixed: false });
        ImmutableArray<NeighbourKey> doubtful = [.. learned.Select(known => known.Key).Where(key => _arrivals.Contains(key.Address))];
        _arrivals.Clear();
        return doubtful;
    }

    public void SetSources(NatSources present)
    {
        _sources = present;
        RoutesChanged = true;
    }

    /// <summary>Returns the interfaces and their addresses; null if nothing changed since the last call.</summary>
    public NetworkSnapshot? TakeNetwork()
    {
        if (!_networkChanged)
            return null;
        _networkChanged = false;
        return new NetworkSnapshot([.. _links.Values], [.. _addresses]);
    }

    /// <summary>Removes interfaces, addresses and neighbours before they are read again.</summary>
    public void Clear()
    {
        _links.Clear();
        _neighbours.Clear();
        _addresses.Clear();
        RoutesChanged = _networkChanged = true;
    }

    /// <summary>Applies one notification or one message of a dump.</summary>
    public void ApplyMessage(in NetlinkMessage message)
    {
        switch (message.Type)
        {
            case NetlinkType.NewLink when Link.Parse(message.Payload) is { } link:
                if (_links.TryGetValue(link.Ifindex, out Link? known) && known == link)
                    break;
                _links[link.Ifindex] = link;
                RoutesChanged = _networkChanged = true;
                break;
            case NetlinkType.DeleteLink when Link.Parse(message.Payload) is { } link:
                if (_links.Remove(link.Ifindex))
                    RoutesChanged = _networkChanged = true;
                break;
            case NetlinkType.NewAddress when InterfaceAddress.Parse(message.Payload) is { } address:
                // An IPv6 address is reported again when it can be used. Service addresses that move, which gale-lb puts there, are renewed
                // every second.
                bool matters = _addresses.Add(address) || address.PrefixLength < address.Address.GetAddressBytes().Length * 8;
                RoutesChanged |= matters;
                _networkChanged |= matters;
                break;
            case NetlinkType.DeleteAddress when InterfaceAddress.Parse(message.Payload) is { } address:
                RoutesChanged = true;
                // Its flags and lifetime may have changed since it was added.
                _networkChanged |= _addresses.RemoveWhere(
                    a => a.Ifindex == address.Ifindex && a.PrefixLength == address.PrefixLength && a.Address.Equals(address.Address)) > 0;
                break;
            case NetlinkType.NewNeighbour when Neighbour.Parse(message.Payload) is { } neighbour:
                _neighbours[neighbour.Key] = neighbour;
                break;
            case NetlinkType.DeleteNeighbour when Neighbour.Parse(message.Payload) is { } neighbour:
                _neighbours.Remove(neighbour.Key);
                break;
            case NetlinkType.NewRoute or NetlinkType.DeleteRoute:
                RoutesChanged = true;
                break;
            default:
                break;
        }
    }

    /// <summary>Takes over the next hop that an earlier process wrote for the same node. It is kept until it is confirmed.</summary>
    public void Inherit(NodeIndex node, GaleNextHop value)
    {
        if (value.State == GaleNextHopState.Resolved && _entries.TryGetValue(node.Value, out Entry? entry))
            entry.Written = value;
    }

    public void SetRoute(NodeIndex node, Route route)
    {
        if (_entries.TryGetValue(node.Value, out Entry? entry))
            entry.Route = route;
    }

    public void RoutesRead() => RoutesChanged = false;

    /// <summary>
    /// Recomputes the next hops of all nodes with a known route. Returns the changed values for the map next_hops and the neighbours to
    /// probe.
    /// </summary>
    public (ImmutableArray<(NodeIndex Node, GaleNextHop Value)> Changed, ImmutableArray<NeighbourKey> Probes) Decide(long nowMs)
    {
        ImmutableArray<(NodeIndex, GaleNextHop)>.Builder changed = ImmutableArray.CreateBuilder<(NodeIndex, GaleNextHop)>();
        L2Reach reach = new(Replicas ?? OtherReplicas.None, _addresses, _neighbours) { AreShared = LocalIfindex is not null };
        HashSet<NeighbourKey> probes = [.. reach.Probes];
        HashSet<AddressFamily> localFamilies = [];
        bool isNode = false;
        foreach (Entry entry in _entries.Values)
        {
            if (entry.Route is not { } route)
                continue;
            NextHopResolution resolution = NextHopResolution.Decide(
                entry.Node.Address, route, _links, _neighbours, _sources, hook, LocalIfindex);
            if (resolution.NeedsProbe && resolution.Neighbour is { } key)
                probes.Add(key);
            resolution = entry.Hold(resolution, nowMs);
            resolution = resolution.WithL2Obstacle(reach.Obstacle(entry.Node.Address, route, resolution.Value));
            isNode |= route.Type == RouteType.Local;
            if (resolution.Value.IsLocal != 0)
                localFamilies.Add(entry.Node.Address.AddressFamily);
            if (entry.Written != resolution.Value)
                changed.Add((entry.Node.Index, resolution.Value));
            if (entry.Resolution.Problem != resolution.Problem || entry.Resolution.L2Obstacle != resolution.L2Obstacle)
                _status = null;
            // An equal one would only give the garbage collector an object to move, for each node and round.
            if (entry.Resolution != resolution)
                entry.Resolution = resolution;
        }

        LocalFamilies = [.. localFamilies];
        if (Replicas is not null && _entries.Count > 0)
            Senders = reach.Senders(isNode);
        return (changed.ToImmutable(), [.. probes]);
    }

    /// <summary>Records the value in the map, so that it is not written again.</summary>
    public void Written(NodeIndex node, GaleNextHop value)
    {
        if (_entries.TryGetValue(node.Value, out Entry? entry))
            entry.Written = value;
    }

    /// <summary>Returns the present status, which any thread may read later. Its first reader does most of the work.</summary>
    public Lazy<ImmutableArray<NextHopStatus>> Snapshot()
    {
        if (_status is not null)
            return _status;
        (NodeRow Node, NextHopResolution Resolution)[] entries = [.. _entries.Values.Select(e => (e.Node, e.Resolution))];
        return _status = new(() =>
        {
            Dictionary<NodeIndex, NextHopResolution> resolutions = entries.ToDictionary(e => e.Node.Index, e => e.Resolution);
            ILookup<NodeIndex, NodeRow> seconds = entries.Select(e => e.Node).Seconds();
            string? SecondProblemOf(NodeRow node) =>
                seconds[node.Index].Select(second => resolutions[second.Index].Problem).FirstOrDefault();
            return [.. entries.Select(e => e.Node).Present().Select(node => StatusOf(node, resolutions[node.Index]) with
            {
                SecondProblem = SecondProblemOf(node),
                Mac = resolutions[node.Index] is { Problem: null, L2Obstacle: null } near ? near.Value.DestinationMac : null,
            })];
        });
    }

    /// <summary>Notes the addresses that come into use.</summary>
    private void NoteArrivals(ImmutableArray<NodeRow> nodes)
    {
        _arrivals.UnionWith(nodes.Where(node => node.Flows == NodeFlows.Keep && !WasInUse(node)).Select(node => node.Address));
        if (_arrivals.Count > 0)
            _arrivals.ExceptWith(nodes.Where(node => !node.IsFormer && WasInUse(node)).Select(node => node.Address));

        bool WasInUse(NodeRow node) =>
            _entries.GetValueOrDefault(node.Index.Value)?.Node is { Flows: NodeFlows.Keep } former && former.Generation == node.Generation;
    }

    private static NextHopStatus StatusOf(NodeRow node, NextHopResolution resolution) =>
        new(node.Index, node.Name, resolution.Problem is null, resolution.Problem) { L2Obstacle = resolution.L2Obstacle };

    private sealed class Entry(NodeRow node)
    {
        public NodeRow Node { get; set; } = node;

        /// <summary>Null until it was read.</summary>
        public Route? Route { get; set; }

        /// <summary>
        /// The value in the map. Null until this process has written or inherited it, because an older value may belong to another node.
        /// </summary>
        public GaleNextHop? Written { get; set; }

        private long? AskingSinceMs { get; set; }

        public NextHopResolution Resolution { get; set; } = new(default, "not yet resolved", null, NeedsProbe: false);

        /// <summary>Keeps the last valid next hop while the kernel probes the neighbour.</summary>
        public NextHopResolution Hold(NextHopResolution resolution, long nowMs)
        {
            if (!resolution.IsAsking)
            {
                AskingSinceMs = null;
                return resolution;
            }

            AskingSinceMs ??= nowMs;
            return Written is { State: GaleNextHopState.Resolved } good && nowMs - AskingSinceMs < HoldMs
                ? resolution with { Value = good, Problem = null }
                : resolution;
        }
    }
}
