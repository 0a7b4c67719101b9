using GaleLb.DataPlane;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Traffic;

/// <summary>Describes a service that has refused clients while the kernel has counted refusals for a limit.</summary>
internal static class LimitFindings
{
    /// <summary>Returns null if no node of the service has max_connections.</summary>
    public static Finding? OfNodes(ServiceRecord service, ClusterState state, Counters counters)
    {
        NodeRecord[] nodes = [.. state.Nodes.Values.Where(service.HasInRing)];
        if (nodes.All(node => node.MaxConnections == 0))
            return null;
        ILookup<string, long?> open = counters.Nodes.ToLookup(node => node.Name, node => node.Open, StringComparer.Ordinal);
        string remedy = $"Raise it, or add a node; `galectl conntrack --top --service {service.Name}` names the largest clients";
        return nodes.All(node => node.MaxConnections > 0 && open[node.Name].Any(count => count >= node.MaxConnections))
            ? new(FindingCode.NodesFull, $"new clients get no answer, because all its nodes have their max_connections. {remedy}")
            : new(FindingCode.NodesFull, $"some new clients must wait, because nodes reach their max_connections. {remedy}")
            {
                Severity = Severity.Risk,
            };
    }

    /// <summary>Returns null if the service has no client_limits. They exist to refuse some clients, so that is only a note.</summary>
    public static Finding? OfClients(ServiceDefinition service, bool refusesMost)
    {
        if (service.ClientLimits is null)
            return null;
        string remedy = $"`galectl conntrack --top --service {service.Name}` names the largest clients";
        return new(FindingCode.ClientsLimited, $"client_limits refuses {(refusesMost ? "most" : "some")} new connections. {remedy}")
        {
            Severity = refusesMost ? Severity.Risk : Severity.Note,
        };
    }
}
