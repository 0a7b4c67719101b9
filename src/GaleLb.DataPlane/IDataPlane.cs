using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Probes;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane;

/// <summary>
/// Forwards packets on this replica. It joins the interfaces of all jobs; a class that needs one job takes only that interface.
/// Disposing releases this process's handles, and forwarding continues as after a crash. <see cref="Stop"/> ends it gracefully.
/// All members are thread-safe.
/// </summary>
public interface IDataPlane
    : IForwardingControl, IFlowAdmission, IOwnAddresses, IServiceAddresses, ITrafficCounters, IFlowAccess, IFlowCopying, IPacketTracer,
    IDisposable
{
    /// <summary>Observes the paths to the nodes; null if no programs are loaded.</summary>
    IPathObserver? Paths { get; }

    /// <summary>Observes the paths from the clients; null if this data plane forwards nothing.</summary>
    IPublicObserver? Public { get; }

    /// <summary>Supplies the records of connections; null if no programs are loaded.</summary>
    IConnectionRecords? ConnectionRecords { get; }

    /// <summary>Finds and ends idle connections; null if this replica forwards nothing.</summary>
    IIdleFlows? Idle { get; }

    /// <summary>Stops gracefully. The kernel continues to forward for <see cref="ForwardingOptions.ForwardAfterStop"/>.</summary>
    void Stop();
}
