using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.NextHops;

/// <summary>The frames that other replicas have balanced: those from these MAC addresses, unless their source is one of these.</summary>
public sealed record ReplicaSenders(IReadOnlySet<MacAddress> Macs, IReadOnlySet<IPAddress> Addresses)
{
    public bool IsSame(ReplicaSenders other) => Macs.SetEquals(other.Macs) && Addresses.SetEquals(other.Addresses);
}

/// <summary>
/// Decides which nodes L2 can reach. An L2 frame names its node by the MAC address alone. A router would send it back to the service
/// address, and a replica would balance it again. Pure.
/// </summary>
internal sealed class L2Reach
{
    private const string NotShared = ", and shared_machines is not set";

    private readonly OtherReplicas _replicas;
    private readonly IReadOnlyCollection<InterfaceAddress> _own;
    private readonly IReadOnlyDictionary<NeighbourKey, Neighbour> _neighbours;
    private readonly Dictionary<IPAddress, string> _replicaByAddress = [];
    private readonly Dictionary<MacAddress, string> _replicaByMac = [];

    /// <param name="own">The addresses of this machine. Their subnets tell on which interface a replica is a neighbour.</param>
    public L2Reach(
        OtherReplicas replicas, IReadOnlyCollection<InterfaceAddress> own, IReadOnlyDictionary<NeighbourKey, Neighbour> neighbours)
    {
        (_replicas, _own, _neighbours) = (replicas, own, neighbours);
        foreach (PeerAddress known in replicas.Addresses.Where(a => a.IsIntroduced))
        {
            _replicaByAddress.TryAdd(known.Address, known.Replica);
            foreach (MacAddress mac in MacsOf(known.Address))
                _replicaByMac.TryAdd(mac, known.Replica);
        }
    }

    /// <summary>Whether the replicas leave such frames to a node on their machine.</summary>
    public bool AreShared { get; init; }

    /// <summary>The neighbours of the replicas and gateways that the kernel should resolve or confirm.</summary>
    public IEnumerable<NeighbourKey> Probes =>
        ReplicasAndGateways.SelectMany(KeysOf).Where(key => _neighbours.GetValueOrDefault(key) is not { IsUsable: true, IsStale: false });

    private IEnumerable<IPAddress> ReplicasAndGateways => _replicas.Addresses.Select(a => a.Address).Concat(_replicas.Gateways);

    /// <summary>Returns why L2 cannot reach a node, as a clause about it; null if it can.</summary>
    public string? Obstacle(IPAddress node, Route route, GaleNextHop hop)
    {
        if (route.Type == RouteType.Local)
            return AreShared ? null : $"it is on this replica's machine{NotShared}";
        if (_replicaByAddress.TryGetValue(node, out string? replica) && !AreShared)
            return $"it is on the machine of replica {replica}{NotShared}";
        if (route.Gateway is { } gateway && !gateway.Equals(node))
            return $"it is behind the router {gateway}";
        if (hop.State != GaleNextHopState.Resolved)
            return null;
        if (hop.DestinationMac.IsZero)
            return "the interface towards it has no Ethernet headers";
        return _replicaByMac.TryGetValue(hop.DestinationMac, out replica) && !AreShared
            ? $"it has the MAC address {hop.DestinationMac} of replica {replica}{NotShared}"
            : null;
    }

    /// <summary>Other replicas send L2 frames here only if this machine is a node. Otherwise packets need not pay for the test.</summary>
    public ReplicaSenders Senders(bool isNode)
    {
        HashSet<IPAddress> addresses = isNode ? [.. _replicas.Addresses.Select(a => a.Address)] : [];
        // Workers of Kubernetes are often each other's gateways, for the networks of their pods.
        IEnumerable<IPAddress> routers = AreShared ? _replicas.Gateways.Except(addresses) : _replicas.Gateways;
        HashSet<MacAddress> macs = [.. addresses.SelectMany(MacsOf).Except(routers.SelectMany(MacsOf))];
        return new ReplicaSenders(macs, addresses);
    }

    private IEnumerable<NeighbourKey> KeysOf(IPAddress address) =>
        _own.Where(own => own.IsGlobal && own.HasInSubnet(address) && !own.Address.Equals(address))
            .Select(own => new NeighbourKey(own.Ifindex, address));

    private IEnumerable<MacAddress> MacsOf(IPAddress address) =>
        KeysOf(address).Select(_neighbours.GetValueOrDefault).Where(n => n is { IsUsable: true }).Select(n => n!.Mac!.Value);
}
