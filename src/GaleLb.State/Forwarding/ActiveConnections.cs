using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.State.Forwarding;

/// <summary>
/// Says where a failed node can keep the connections on which it still sends data. A full server accepts nobody, so it fails its check,
/// but it serves the clients that it has.
/// </summary>
public static class ActiveConnections
{
    /// <summary>The default flow_grace. An operator who sets another time wants connections to end after it.</summary>
    public const long SilenceMs = 30_000;

    /// <summary>Replicas see no packets of the node with L2 and L3, and a new flow of UDP costs a client little.</summary>
    public static bool AreKept(ClusterState state, ServiceRecord service) =>
        state is { StateVersion: >= StateVersions.SilentFlows, NodeHealth.FlowGraceMs: SilenceMs }
        && service.Definition is { Protocol: Protocol.Tcp, FlowGraceMs: null, Scheduler: not Scheduler.First }
        && service.Forwarded.Forwarding == ForwardingMode.L4;
}
