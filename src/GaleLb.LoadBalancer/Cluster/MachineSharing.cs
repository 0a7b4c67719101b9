using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.State;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>
/// Decides whether this replica uses shared machines. Only the operator turns that on, because moving addresses then leave the
/// interfaces. Until the first table is written, the data plane stays as the former process has left it.
/// </summary>
/// <param name="hasKey">Whether the file sets shared_machines.</param>
internal sealed class MachineSharing(
    bool hasKey, ReplicaIdentity identity, IStateSource store, IStatusSource replica, IMachineSource machine, PeerDirectory peers,
    IForwardingControl dataPlane, ILogger<MachineSharing> log)
{
    public const string Key = "[data_plane] shared_machines = true";

    /// <summary>Replicas learn of each other's changes with the next introduction.</summary>
    private static readonly TimeSpan DifferenceGrace = TimeSpan.FromSeconds(10);

    private volatile bool _isOn = !identity.IsWitness && (hasKey || dataPlane.Status.IsMachineShared);

    public bool IsOn => _isOn;

    /// <summary>Whether <see cref="Prepare"/> would now decide otherwise.</summary>
    public bool IsOutdated => (FindReason(store.State) is not null) != _isOn;

    public IEnumerable<Finding> Findings => Finding.Each(FindingCode.SettingsDiffer, FindDifference())
        .Select(finding => finding with { Subject = "shared_machines", After = DifferenceGrace })
        .Concat(Finding.Each(FindingCode.LocalNodeConflict, FindMissingKey(store.State)));

    public IEnumerable<BalancerMachine> Balancers => identity.IsWitness ? Others : Others.Prepend(Own);

    private BalancerMachine Own =>
        new(identity.Endpoint.Address, machine.View.Own.Concat(machine.View.Further), IsKnown: true, _isOn);

    private IEnumerable<BalancerMachine> Others => replica.Status.Membership.Members.Where(member => member.Address != identity.Address)
        .Select(member => BalancerMachine.Of(member.Address, peers.Find(member.Address)?.Introduction)).OfType<BalancerMachine>();

    /// <summary>Returns a node that the operator's file or command has defined at a balancer's address in the quorum.</summary>
    public NodeRecord? FindOperatorNode(ClusterState state) => Balancers.Where(balancer => balancer.IsKnown)
        .SelectMany(balancer => state.NodesAt(balancer.Address)).FirstOrDefault(node => IsOfOperator(state, node));

    /// <summary>Prepares the data plane for the table of a state. Only the reconciler calls this.</summary>
    public void Prepare(ClusterState state)
    {
        string? reason = FindReason(state);
        bool isOn = reason is not null;
        dataPlane.ShareMachine(isOn);
        if (isOn == _isOn)
            return;
        _isOn = isOn;
        if (isOn)
            log.LogInformation("Shared machines are on, because {Reason}: moving addresses are on no interface", reason);
        else
            log.LogInformation("Shared machines are off, because no node is on a balancer's machine: moving addresses are on interfaces");
    }

    private static bool IsOfOperator(ClusterState state, NodeRecord node)
    {
        if (node.Definition is not { Group.Length: 0 } defined)
            return false;
        return !state.Baseline.Sources.Any(source => source.Owns(defined)) || state.Baseline.Nodes.Any(listed => listed.Name == node.Name);
    }

    private static bool HasRow(ClusterState state, BalancerMachine balancer) =>
        balancer.Addresses.Any(address => state.NodesAt(address).Any() || state.Retired.ContainsKey(IpKey.Of(address)))
        || state.Lingering.Any(left => balancer.Addresses.Contains(left.Place.Address));

    /// <summary>Returns why this replica must use shared machines; null if it must not.</summary>
    private string? FindReason(ClusterState state)
    {
        if (identity.IsWitness)
            return null;
        if (hasKey)
            return $"of {Key}";
        if (FindOperatorNode(state) is { } node)
            return $"node '{node.Name}' is at {node.Place!.Address}, the address of a balancer";
        if (_isOn)
            return Balancers.Any(balancer => HasRow(state, balancer)) ? "nodes are still on the machines of balancers" : null;
        // After a reboot, only the other replicas know that it was on.
        return Others.Any(other => other.IsShared) && state.NodesAt(identity.Endpoint.Address).Any()
            ? "other replicas use them, and a node is on this machine"
            : null;
    }

    private string? FindMissingKey(ClusterState state)
    {
        if (!_isOn || hasKey || FindOperatorNode(state) is not null)
            return null;
        return Own.Addresses.SelectMany(state.NodesAt).FirstOrDefault() is { } node
            ? $"node '{node.Name}' needs shared machines, which may end with the next reboot; expected {Key} on all balancers"
            : null;
    }

    private string? FindDifference()
    {
        ILookup<bool, string> byWay =
            Balancers.Where(balancer => balancer is { IsKnown: true, IsEmpty: false }).ToLookup(b => b.IsShared, b => b.Address.ToString());
        return byWay.Count > 1
            ? $"shared machines are on at {string.Join(", ", byWay[true])} and off at {string.Join(", ", byWay[false])}; expected the "
            + $"same release everywhere, and {Key} on all balancers or on none"
            : null;
    }
}
