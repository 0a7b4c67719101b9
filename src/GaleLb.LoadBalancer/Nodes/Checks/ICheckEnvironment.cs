using System.Net;
using GaleLb.Checks;
using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <summary>The network and the replica, as <see cref="NodeChecker"/> sees them.</summary>
internal interface ICheckEnvironment
{
    CheckSecrets Secrets { get; }

    /// <summary>The position of this replica among the members, from 0 to less than 1. Replicas check a node in this order.</summary>
    double Turn { get; }

    /// <summary>Whether this replica reaches a quorum of the members. It does during an election.</summary>
    bool ReachesQuorum { get; }

    /// <summary>The delay of the thread that runs the checks; null if it is not measured.</summary>
    WorkDelay? OwnDelay { get; }

    /// <summary>Returns whether an address is on this machine. Its answers say nothing about firewalls.</summary>
    bool IsOwn(IPAddress address);

    /// <summary>Runs one check.</summary>
    Task<CheckResult> RunAsync(CheckTarget target, CancellationToken timeout);

    /// <inheritdoc cref="LifeSignListener.ListenAsync"/>
    Task<MachineSigns> ListenAsync(IPAddress address, bool confirms, Task check);
}
