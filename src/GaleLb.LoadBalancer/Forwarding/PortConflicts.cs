using System.Collections.Immutable;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Forwarding;

/// <summary>
/// Finds nodes whose service_port differs from a target port that is set for their service. The target port wins, and the
/// operator gets a warning.
/// </summary>
internal sealed class PortConflicts
{
    private const int WarningsMax = 10;

    private readonly ClusterState _state;
    private readonly ImmutableArray<ServiceDefinition> _set;

    /// <summary>The nodes with a conflict by service, in order of their names.</summary>
    private readonly Dictionary<string, IReadOnlyList<NodeRecord>> _nodes = new(StringComparer.Ordinal);

    private PortConflicts(ClusterState state)
    {
        _state = state;
        _set = [.. state.Services.Values.Select(s => s.Definition)
            .Where(s => s is { TargetPortSet: true, IsRange: false, Forwarding: ForwardingMode.L4 })];
        if (_set.IsEmpty)
            return;

        // Most nodes belong to all services. Services with the same target port share the list of these nodes.
        ILookup<bool, NodeRecord> naming = state.Nodes.Values.Where(n => n.Port != 0).ToLookup(n => n.Services.IsEmpty);
        Dictionary<ushort, NodeRecord[]> everywhere = [];
        foreach (ServiceDefinition service in _set)
        {
            if (!everywhere.TryGetValue(service.TargetPort, out NodeRecord[]? nodes))
                everywhere.Add(service.TargetPort, nodes = [.. naming[true].Where(n => n.Port != service.TargetPort)]);
            NodeRecord[] chosen = [.. naming[false].Where(n => IsConflict(n, service))];
            if (!service.Nodes.IsEmpty || !state.Groups.IsEmpty)
                nodes = [.. nodes.Where(n => IsConflict(n, service))];
            if (nodes.Length + chosen.Length > 0)
            {
                _nodes.Add(
                    service.Name, chosen.Length == 0 ? nodes : [.. nodes.Concat(chosen).OrderBy(n => n.Name, StringComparer.Ordinal)]);
            }
        }
    }

    public static PortConflicts None { get; } = new(ClusterState.Empty);

    /// <summary>One sentence per service, for at most ten services, and the number of others.</summary>
    public ImmutableArray<string> Warnings
    {
        get
        {
            string[] all = [.. _set.Where(s => _nodes.ContainsKey(s.Name)).Take(WarningsMax).Select(s => $"service {s.Name}: {Words(s)}")];
            return _nodes.Count <= WarningsMax
                ? [.. all]
                : [.. all, $"{_nodes.Count - WarningsMax} more services have a target_port that differs from the service_port of their "
                + "nodes"];
        }
    }

    /// <summary>Returns the conflicts in another state. Reuses these if nothing relevant has changed.</summary>
    public PortConflicts In(ClusterState state) =>
        ReferenceEquals(_state.Nodes, state.Nodes) && ReferenceEquals(_state.Services, state.Services) ? this : new PortConflicts(state);

    /// <summary>Returns the warning for a service; null if there is no conflict.</summary>
    public string? Warning(ServiceRecord service) => _nodes.ContainsKey(service.Name) ? Words(service.Definition) : null;

    /// <summary>Returns the warning for a node; null if there is no conflict.</summary>
    public string? Warning(NodeRecord node)
    {
        if (node.Port == 0 || _nodes.Count == 0)
            return null;
        string[] services = [.. _set.Where(s => IsConflict(node, s)).Select(s => $"{s.Name} (target_port {s.TargetPort})")];
        if (services.Length == 0)
            return null;
        return $"service_port {node.Port} does not count for {Finding.Some(services)}";
    }

    /// <param name="node">A node that has a port of its own.</param>
    private static bool IsConflict(NodeRecord node, ServiceDefinition service) =>
        node.Port != service.TargetPort && service.Includes(node);

    private string Words(ServiceDefinition service) =>
        $"target_port {service.TargetPort} wins over the service_port of "
        + $"{Finding.Some([.. _nodes[service.Name].Select(n => $"{n.Name} ({n.Port})")])}";
}
