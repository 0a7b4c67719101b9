using GaleLb.Decisions.Health;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>A failed node with the ports to probe, and the meaning of the results. These have the order of the services. Pure.</summary>
/// <param name="HasFurtherPorts">Whether the node has ports that get no probe, and at which it may still work.</param>
internal sealed record ProbedNode(NodeRecord Record, ServiceRow[] Services, bool HasFurtherPorts)
{
    /// <summary>Returns null if the node has not failed by this replica's state, or if its table lacks one of the services.</summary>
    /// <param name="rows">The rows of the table by the names of their services.</param>
    public static ProbedNode? Find(ClusterState state, ILookup<string, ServiceRow> rows, string name)
    {
        NodeRecord? node = state.FindNode(name);
        if (node is not ({ IsSuspect: true } or { Phase: NodePhase.Down }))
            return null;
        bool isSilent = node is { IsSuspect: true, IsUnansweredSuspect: false };
        ServiceRecord[] all = isSilent ? ProbedServices.OfSuspect(state, node) : ProbedServices.OfUnanswered(state, node);
        if (!all.All(service => rows.Contains(service.Name)))
            return null;
        Func<ServiceRecord, bool> isProbed = node.IsSuspect ? service => service.Definition.Probes : ProbedServices.AllowsConnections;
        ServiceRow[] probed = [.. all.Where(isProbed).Take(LifeDiagnosis.EndpointsMax).Select(service => rows[service.Name].First())];
        return new ProbedNode(node, probed, probed.Length < all.Length || probed.Any(service => service.Definition.MapsEachPort));
    }

    /// <summary>Whether the node works. A refusal brings an unanswered node back only where no server need listen.</summary>
    /// <param name="hasRefused">Whether it has left for refusals on the clients' path. Its server must then accept a probe.</param>
    public bool IsReached(PortState[] found, bool hasRefused = false)
    {
        if (found.Contains(PortState.Open))
            return true;
        Func<ServiceRow, bool> mayRefuse = hasRefused ? PathPolicy.MayRefuse : PathPolicy.MayRefuseAtNode;
        return !Record.IsSuspect && Services.Where((_, index) => found[index] == PortState.Closed).Any(mayRefuse);
    }

    /// <summary>Whether a suspect without an open port may serve clients all the same.</summary>
    public bool MayWork(PortState[] found)
    {
        if (found.Contains(PortState.Quiet))
            return true;
        if (found.Contains(PortState.Closed))
            return HasFurtherPorts || found.Contains(PortState.Unknown);
        return !found.Contains(PortState.Absent);
    }

    /// <summary>Decides about a suspect.</summary>
    /// <param name="healthy">For each service, the results of some healthy nodes at the same time.</param>
    public NodeReach Compare(PortState[] found, PortState[][] healthy)
    {
        if (IsReached(found))
            return NodeReach.Reached;
        if (MayWork(found))
            return NodeReach.Unknown;
        NodeReach reach = NodeReach.Unknown;
        foreach ((ServiceRow service, PortState own, PortState[] others) in Services.Zip(found, healthy))
        {
            if (others.Any(other => IsBetter(service, other, own)))
                reach = NodeReach.Unreachable;
            else if (own == PortState.Closed && service.Forwarding != ForwardingMode.L4)
                return NodeReach.Unknown; // The servers may listen only at the address of the service.
        }

        return reach;
    }

    private static bool IsBetter(ServiceRow service, PortState healthy, PortState suspect) => (healthy, suspect) switch
    {
        (PortState.Open or PortState.Quiet, PortState.Closed or PortState.Absent) => true,
        (PortState.Closed, PortState.Absent) => service.IsRange || service.Forwarding != ForwardingMode.L4,
        _ => false,
    };
}
