using GaleLb.State;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Forwarding;

/// <summary>Finds settings of a service that do not do what they suggest.</summary>
internal static class ServiceWarnings
{
    /// <summary>Returns the warnings as one text; null if there are none.</summary>
    public static string? Of(ClusterState state, ServiceRecord service, PortConflicts conflicts)
    {
        string?[] warnings = [conflicts.Warning(service), AbsentNodes(state, service), UnknownLoad(state, service)];
        return string.Join("; ", warnings.OfType<string>()) is { Length: > 0 } text ? text : null;
    }

    private static string? AbsentNodes(ClusterState state, ServiceRecord service)
    {
        string[] absent =
        [
            .. service.Definition.Nodes.Items.Where(item => item.IsOneNode && state.FindNode(item.Name)?.Offers(service.Name) != true)
                .Select(item => item.Name),
        ];
        return absent.Length == 0 ? null : $"these listed nodes do not exist or are for other services: {PortConflicts.Join(absent)}";
    }

    private static string? UnknownLoad(ClusterState state, ServiceRecord service) =>
        service.Definition.Scheduler == Scheduler.LeastLoad && state.Nodes.Values.Any(node => node.IsDefined && service.Includes(node))
            ? "least_load has no effect on nodes without gale-node; least_connections works with all nodes"
            : null;
}
