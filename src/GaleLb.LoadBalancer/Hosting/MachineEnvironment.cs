using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.LoadBalancer.Nodes.Discovery;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>The environment of a replica that runs on this machine.</summary>
internal sealed class MachineEnvironment(IReplica replica, PeerNetwork network) : IReplicaEnvironment
{
    public required IMachineSource Machine { get; init; }

    public required MachineIdentity? MachineIdentity { get; init; }

    public required IInputLag Input { get; init; }

    public required ICheckEnvironment Checks { get; init; }

    public required IReadOnlyList<PeriodicWork> Observers { get; init; }

    public INameLookup Names { get; } = new SystemResolver();

    public IKernelProgress ObserveKernels(ITableSource tables) => new KernelProgress(replica, network, tables);
}
