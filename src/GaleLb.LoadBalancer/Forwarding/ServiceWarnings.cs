using GaleLb.LoadBalancer.FindingModel;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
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

    public static IEnumerable<Finding> Find(ClusterState state)
    {
        // An L4 service may be what the port is for.
        ServiceRecord[] translating = [.. state.Services.Values.Where(service => service.Definition.Forwarding == ForwardingMode.L4)];
        NodeRecord[] withPort = translating.Length == state.Services.Count
            ? []
            : [.. state.Nodes.Values.Where(node => node.Port != 0 && !translating.Any(l4 => l4.Includes(node)))];
        return state.Services.Values.SelectMany(FindIn, (service, finding) => finding with { Service = service.Name });

        IEnumerable<Finding> FindIn(ServiceRecord service) =>
        [
            .. Finding.Each(FindingCode.NodesAbsent, AbsentNodes(state, service)),
            .. Finding.Each(FindingCode.LoadUnknown, UnknownLoad(state, service)),
            .. Finding.Each(FindingCode.NodePortIgnored, IgnoredPorts(service.Definition, withPort)),
            .. Finding.Each(FindingCode.CheckWeak, service.Definition.ProxyProtocol ? BlindCheck(service.Definition) : null),
        ];
    }

    /// <summary>Names the changes of proxy_protocol that take effect although the servers may not agree.</summary>
    public static IEnumerable<string> OfChange(ClusterState before, ClusterState after) => after.Services.Values.Select(s => s.Definition)
        .Where(now => before.FindService(now.Name)?.Definition.ProxyProtocol == !now.ProxyProtocol && BlindCheck(now) is not null)
        .Select(now => $"service {now.Name}: proxy_protocol changes, but {BlindCheck(now)}");

    private static string? BlindCheck(ServiceDefinition service) =>
        service.HealthCheck is null or { Type: CheckType.Tcp, Expect: "", Steps.IsEmpty: true }
            ? "its check only connects, and passes whether or not the servers expect a PROXY header. Try a client, or check an answer"
            : null;

    private static string? IgnoredPorts(ServiceDefinition service, NodeRecord[] withPort) =>
        withPort.Where(node => !service.Ports.Has(node.Port) && service.Includes(node))
            .Select(node => $"{node.Name} ({node.Port})").ToArray() is [_, ..] nodes
            ? $"only L4 changes ports, so clients arrive at port {service.Port}, and not at that of {Finding.Some(nodes)}"
            : null;

    private static string? AbsentNodes(ClusterState state, ServiceRecord service)
    {
        string[] absent =
        [
            .. service.Definition.Nodes.Items.Where(item => item.IsOneNode && state.FindNode(item.Name)?.Offers(service.Name) != true)
                .Select(item => item.Name),
        ];
        return absent.Length == 0 ? null : $"these listed nodes do not exist or are for other services: {Finding.Some(absent)}";
    }

    private static string? UnknownLoad(ClusterState state, ServiceRecord service) =>
        service.Definition.Scheduler.Implementation() is { UsesLoad: true } scheduler
        && state.Nodes.Values.Any(node => node.IsStatic && service.Includes(node))
            ? $"{scheduler.Name} has no effect on nodes without gale-node; least_connections works with all nodes"
            : null;
}
