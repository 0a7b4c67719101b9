using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.State.Nodes;

/// <summary>Selects the services by which replicas try to reach a failed node. The leader and the probes must agree on them.</summary>
public static class ProbedServices
{
    /// <summary>Returns the services that would lose a suspect if it left.</summary>
    public static ServiceRecord[] OfSuspect(ClusterState state, NodeRecord node) =>
        [.. state.ServicesOf(node).Where(service => service.CanServe(node))];

    /// <summary>Returns the services that may send clients to a node although it has failed, and that allow probes.</summary>
    public static IEnumerable<ServiceRecord> InUseDespiteFailure(ClusterState state, NodeRecord node)
    {
        if (node is { IsSuspect: false, NotServing.IsEmpty: true })
            return [];
        return state.ServicesOf(node).Where(service => service.Definition.Probes)
            .Where(service => service.MayKeep(node) || (node.IsSuspect && service.CanServe(node)));
    }

    /// <summary>
    /// Returns the services whose clients a node would get after its return. If it would get none, those count for which it would be a
    /// standby. Otherwise they do not: their open ports would bring it back to clients that it still refuses.
    /// </summary>
    public static ServiceRecord[] OfUnanswered(ClusterState state, NodeRecord node)
    {
        NodeRecord returned = AsReturned(node);
        ServiceRecord[] usable = OfSuspect(state, returned);
        ServiceRecord[] used = Array.FindAll(usable, service => service.HasInRing(returned));
        return used.Length > 0 ? used : usable;
    }

    /// <summary>Returns a node as if it were in use. A drain must not end its wait, because an undrain would then route it.</summary>
    internal static NodeRecord AsReturned(NodeRecord node) =>
        node with { Phase = NodePhase.Routable, Draining = false, WeightOverride = NodeDescription.WeightDefault };

    /// <summary>Whether the check of a service goes to the port of its clients, so that it notices when a node refuses them.</summary>
    /// <param name="nodePort">As in <see cref="ServiceDefinition.PortOn"/>.</param>
    public static bool ChecksClientPort(ServiceRecord service, ushort nodePort) =>
        service.Definition.EffectiveCheck is { } check && (check.Port == 0 || check.Port == service.Forwarded.PortOn(nodePort));

    /// <summary>Whether a replica may connect to the nodes of a service.</summary>
    public static bool AllowsConnections(ServiceRecord service) => service.Definition is { Protocol: Protocol.Tcp, Probes: true };
}
