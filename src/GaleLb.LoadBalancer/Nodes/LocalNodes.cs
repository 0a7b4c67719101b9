using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes;

/// <summary>Admits nodes on the machines of balancers, and finds the services that cannot work with them.</summary>
/// <param name="self">The address of this replica in the quorum.</param>
internal sealed class LocalNodes(
    IPAddress self, MemberAddresses members, MachineSharing sharing, DataPlaneOptions options, IOwnAddresses dataPlane,
    Func<ClusterState, OwnPorts> ownPortsIn)
{
    private const int WarningsMax = 3;

    private readonly LocalNodeLimits _limits =
        new(options.RoutesAddresses, options.SourceNat) { AnnouncesSources = options.AnnounceSourceAddresses };

    /// <summary>Returns why a node without gale-node cannot be at an address; null if it can.</summary>
    /// <param name="isOfOperator">Whether the operator's file or command defines it, and not a group or a source.</param>
    public string? FindObstacle(ClusterState state, IPAddress address, bool isOfOperator)
    {
        if (IPAddress.IsLoopback(address))
            return LocalNodeLimits.ExplainLoopback(address, [self]);
        return !isOfOperator && FindBalancer(address) is { } balancer ? FindUnshared(state, balancer) : null;
    }

    /// <summary>Returns why a node with gale-node cannot be at its address; null if it can.</summary>
    public string? FindObstacle(ClusterState state, string name, NodeDescription node)
    {
        if (FindBalancer(node.Address) is not { } balancer)
            return null;
        NodeDefinition described = new(name, node.Address, node.Port, node.Weight, node.Services);
        return FindUnshared(state, balancer) ?? FindExposures(state, described, ServicesIn(state)).FirstOrDefault()
            ?? FindConflict(state, [described], ServicesIn(state));
    }

    /// <summary>
    /// Returns the addresses at which a conflict is refused. Without shared machines, one at a further address of a balancer only gets a
    /// warning, because existing set-ups may have it.
    /// </summary>
    public HashSet<IPAddress> GuardedAddresses() =>
        [.. sharing.Balancers.Where(b => b.IsKnown).SelectMany(b => b.IsShared ? b.Addresses : [b.Address])];

    /// <summary>Returns why a node cannot have a member's address as its second one; null if it can, or if that is no member's.</summary>
    public string? FindObstacleOfSecond(ClusterState state, NodeDefinition node, IPAddress second)
    {
        OwnPorts ownPorts = ownPortsIn(state);
        if (!ownPorts.IsOfMember(second))
            return null;
        // The rules for nodes on such machines look at the first address.
        BalancerMachine[] holders = [.. sharing.Balancers.Where(balancer => node.Addresses.Intersect(balancer.Addresses).Any())];
        bool isOnTwoMachines = holders.Length > 0 && holders.All(balancer => node.Addresses.Except(balancer.Addresses).Any());
        if (isOnTwoMachines || !ownPorts.IsOfMember(node.Address) || state.Addresses.ContainsKey(IpKey.Of(second)))
            return $"{second} is an address of a replica; expected one of the node's own";
        return FindExposures(state, node with { Address = second }, ServicesIn(state)).FirstOrDefault();
    }

    /// <summary>Returns what cannot work at the second address of a node, if that is on the machine of a balancer.</summary>
    public IEnumerable<string> FindConflictsOfSecond(NodeDefinition node, IEnumerable<ServiceDefinition> services)
    {
        if (node.SecondAddress is not { } second || !sharing.Balancers.Any(balancer => balancer.Addresses.Contains(second)))
            return [];
        return _limits.FindConflicts(
            node with { Address = second },
            services.Where(service => service.Addresses.IsEmpty || service.Addresses.Any(a => a.AddressFamily == second.AddressFamily)),
            isPublic: dataPlane.SelfAddresses.Contains(second) || (options.OneInterface && FindBalancer(node.Address) is not null));
    }

    /// <summary>Returns the present nodes at <see cref="GuardedAddresses"/>.</summary>
    public IEnumerable<NodeDefinition> GuardedNodes(ClusterState state) =>
        GuardedAddresses().SelectMany(state.NodesAt).Select(OwnPorts.Describe);

    /// <summary>Returns why a new or changed node cannot have the present services; null if it can.</summary>
    public string? FindConflict(ClusterState state, NodeDefinition node) =>
        GuardedAddresses().Contains(node.Address) ? FindConflict(state, [node], ServicesIn(state)) : null;

    /// <summary>Returns why a source cannot define a node; null if it can.</summary>
    public string? FindObstacle(ClusterState state, NodeDefinition found) => FindObstacle(state, found.Address, isOfOperator: false)
        ?? (FindBalancer(found.Address) is null ? null : FindConflict(state, [found], ServicesIn(state)));

    /// <summary>Returns a conflict that the state does not have yet; null if there is none.</summary>
    /// <param name="nodes">Nodes at <see cref="GuardedAddresses"/>.</param>
    public string? FindConflict(ClusterState state, IEnumerable<NodeDefinition> nodes, IEnumerable<ServiceDefinition> services)
    {
        return nodes.SelectMany(node => Find(node, services).Where(conflict => !IsPresent(node, conflict))).FirstOrDefault();

        bool IsPresent(NodeDefinition node, string conflict) => state.FindNode(node.Name) is { Place: not null } present
            && Find(OwnPorts.Describe(present), ServicesIn(state)).Contains(conflict);

        IEnumerable<string> Find(NodeDefinition node, IEnumerable<ServiceDefinition> with) =>
            FindBeyondLimits(node, with).Concat(FindExposures(state, node, with)).Concat(FindConflictsOfSecond(node, with));
    }

    /// <summary>Names nodes that cannot work, and that were not refused.</summary>
    public IEnumerable<string> Warnings(ClusterState state)
    {
        IPAddress[] loopback = IPAddress.IsLoopback(self) ? [] : [IPAddress.Loopback, IPAddress.IPv6Loopback];
        IEnumerable<string> ofLoopback = loopback.SelectMany(state.NodesAt)
            .Select(node => $"node '{node.Name}': {LocalNodeLimits.ExplainLoopback(node.Place!.Address, [self])}");
        IEnumerable<string> ofBalancers =
            sharing.Balancers.Where(balancer => balancer.IsKnown).SelectMany(balancer => Warnings(state, balancer));
        return ofLoopback.Concat(ofBalancers).Distinct().Take(WarningsMax);
    }

    /// <summary>Warns of services with one writer whose nodes have the service address on the machines of balancers.</summary>
    public IEnumerable<string> FindOwnStandbys(ClusterState state, IEnumerable<ServiceDefinition> services)
    {
        IEnumerable<ServiceDefinition> withOneActive =
            services.Where(service => service is { Forwarding: ForwardingMode.L2, Scheduler: Scheduler.First });
        IEnumerable<ServiceDefinition> withLocalNode =
            withOneActive.Where(service => GuardedAddresses().SelectMany(state.NodesAt).Any(service.Includes));
        bool HasStandby(ServiceDefinition service) => state.Nodes.Values.Where(service.Includes).Skip(1).Any();
        return withLocalNode.Where(HasStandby)
            .Select(service => $"service {service.Name}: clients on the machine of a node reach that node, even a standby, because with L2 "
                + "the service address is on its loopback interface; use forwarding = \"l4\", or run the clients elsewhere")
            .Take(WarningsMax);
    }

    /// <summary>Returns the node with which a change turns on shared machines at some balancer; null if it does not.</summary>
    public NodeRecord? FindFirstToShare(ClusterState before, ClusterState after) =>
        sharing.Balancers.Any(balancer => balancer.IsKnown && !IsShared(before, balancer)) ? sharing.FindOperatorNode(after) : null;

    public static IEnumerable<ServiceDefinition> ServicesIn(ClusterState state) => state.Services.Values.Select(s => s.Definition);

    private IEnumerable<string> Warnings(ClusterState state, BalancerMachine balancer)
    {
        foreach (NodeDefinition node in balancer.Addresses.SelectMany(state.NodesAt).Select(OwnPorts.Describe))
        {
            if (FindBeyondLimits(node, ServicesIn(state)).FirstOrDefault() is { } conflict)
                yield return conflict;
            else if (!IsShared(state, balancer))
                yield return $"node '{node.Name}' at {node.Address} is on a balancer's machine; expected {MachineSharing.Key}";
        }
    }

    private BalancerMachine? FindBalancer(IPAddress address) => address.Equals(self) || members.Contains(address)
        ? sharing.Balancers.FirstOrDefault(balancer => balancer.IsKnown && balancer.Address.Equals(address))
        : null;

    /// <summary>The balancer with the node decides, so a witness gives the same answer. It may be about to follow the state.</summary>
    private bool IsShared(ClusterState state, BalancerMachine balancer) =>
        balancer.IsShared || sharing.FindOperatorNode(state) is not null;

    private string? FindUnshared(ClusterState state, BalancerMachine balancer) => IsShared(state, balancer)
        ? null
        : $"{balancer.Address} is a replica's own address; for a node there, set {MachineSharing.Key} on all balancers and restart them";

    private IEnumerable<string> FindBeyondLimits(NodeDefinition node, IEnumerable<ServiceDefinition> services)
    {
        bool isPublic = dataPlane.SelfAddresses.Contains(node.Address) || (options.OneInterface && FindBalancer(node.Address) is not null);
        return _limits.FindConflicts(node, services, isPublic);
    }

    /// <summary>Only L4 gives the packets of clients the address of the node, at which the replica listens.</summary>
    private IEnumerable<string> FindExposures(ClusterState state, NodeDefinition node, IEnumerable<ServiceDefinition> services)
    {
        OwnPorts? ownPorts = null;
        return services.Where(service => service is { Group.Length: > 0, Forwarding: ForwardingMode.L4 } && service.Includes(node))
            .Select(service => (ownPorts ??= ownPortsIn(state)).FindObstacle([service], node)).OfType<string>();
    }
}
