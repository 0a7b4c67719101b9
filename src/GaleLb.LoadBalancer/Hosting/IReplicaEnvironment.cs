using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.LoadBalancer.Nodes.Discovery;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>What a replica observes of its machine and its network, beside the log and the data plane.</summary>
internal interface IReplicaEnvironment
{
    IMachineSource Machine { get; }

    /// <summary>Null if the machine cannot be told apart from others.</summary>
    MachineIdentity? MachineIdentity { get; }

    IInputLag Input { get; }

    ICheckEnvironment Checks { get; }

    INameLookup Names { get; }

    /// <summary>The work that keeps the observations current, in the order of its start.</summary>
    IReadOnlyList<PeriodicWork> Observers { get; }

    /// <summary>Returns the progress of the members' kernels, given this replica's own tables.</summary>
    IKernelProgress ObserveKernels(ITableSource tables);
}
