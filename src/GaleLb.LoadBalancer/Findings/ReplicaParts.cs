using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Records;
using GaleLb.LoadBalancer.Traffic;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>The parts of this replica that its status, its metrics and the list of members are read from.</summary>
/// <param name="Missing">Returns why clients' packets cannot be forwarded here yet; null if they can.</param>
internal sealed record ReplicaParts(
    ReplicaIdentity Identity, FileSettings File, StateStore Store, IReplica Replica, PeerNetwork Network, LeaderContact Contact,
    ConfigurationDriftMonitor Settings, DivergenceMonitor Digests, IDataPlane DataPlane, DataPlaneOptions Options,
    TableReconciler Tables, CapacityMonitor Capacity, ConnectionLog Records, LocalNodes LocalNodes, IMachineSource Machine,
    Func<BootstrapStatus, string?> Missing)
{
    /// <summary>Why this replica has no leader; null if it has one.</summary>
    public QuorumLossAdvice? Advice => QuorumLossAdvice.Of(Replica.Status, Network, Contact, Machine);

    /// <summary>Says that new connections are refused because of dead_man; null if not.</summary>
    public string? ControlPlaneTimeout => Settings.Refusal is not null || DataPlane.TakesNewFlows
        ? null : "this replica accepts no new connections: it had no contact with a leader for longer than [data_plane] dead_man";
}
