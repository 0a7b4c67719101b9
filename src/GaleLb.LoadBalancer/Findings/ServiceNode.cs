using System.Collections.Immutable;
using GaleLb.LoadBalancer.Documents;
using GaleLb.Platform;
using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>A node as one service sees it.</summary>
/// <param name="Node">Null if the service lists a node that does not exist.</param>
/// <param name="State">One of <see cref="States"/>.</param>
internal sealed record ServiceNode(string Name, NodeRecord? Node, string State, string? Reason)
{
    private const string FollowsOthers = "it fails the checks of its other services";

    public static ImmutableArray<string> States { get; } =
        ["active", "starting", "standby", "checking", "draining", "failing", "down", "blacklisted", "absent"];

    public bool IsBackup { get; private init; }

    public int Weight { get; private init; }

    public bool IsUnhealthy => State is "failing" or "down";

    /// <summary>Returns the nodes of a service in the order of its list, with backup nodes last.</summary>
    public static IEnumerable<ServiceNode> Of(ServiceRecord service, ClusterState state)
    {
        ServiceDefinition definition = service.Definition;
        IEnumerable<ServiceNode> all =
            state.Nodes.Values.Where(service.Includes).Select(node => Of(node, service, state)).Concat(Absent(service, state));
        return all.Select(one => one with { IsBackup = definition.BackupIndexOf(one.Name) >= 0 })
            .OrderBy(one => (definition.BackupIndexOf(one.Name), definition.Nodes.IndexOf(one.Name)))
            .ThenBy(one => one.Name, NaturalOrder.Instance);
    }

    /// <summary>Returns the nodes that a service lists and does not have.</summary>
    public static IEnumerable<ServiceNode> Absent(ServiceRecord service, ClusterState state)
    {
        IEnumerable<string> named = service.Definition.Nodes.Items.Where(listed => listed.IsOneNode).Select(listed => listed.Name)
            .Union(service.Definition.BackupNodes);
        return named.Where(name => !name.EndsWith('*') && !(state.FindNode(name) is { } node && service.Includes(node)))
            .Select(name => new ServiceNode(
                name, null, "absent", state.FindNode(name) is null ? "there is no such node" : "the node is for other services only"));
    }

    public static (string Word, string? Reason) StateOf(NodeRecord node, ServiceRecord service, ClusterState state) =>
        service.HasInRing(node) ? InRing(node, service) : OutOfRing(node, service, state);

    private static ServiceNode Of(NodeRecord node, ServiceRecord service, ClusterState state)
    {
        (string word, string? reason) = StateOf(node, service, state);
        return new ServiceNode(node.Name, node, word, reason) { Weight = service.WeightOf(node) };
    }

    private static (string, string?) InRing(NodeRecord node, ServiceRecord service)
    {
        if (service.UsesDespiteFailure(node))
            return ("failing", "it fails its check, but gets connections as a last resort");
        if (service.Bypasses(node))
            return ("failing", "connections fail on the clients' path, but it gets them as a last resort");
        if (node.IsSpared)
            return ("active", "suspect: it sends no heartbeats, but no healthy node can take over");
        if (node.IsSuspect)
            return ("active", "suspect: it has failed, but too many others have too");
        if (node.DrainRequests.Contains(service.Name))
            return ("active", "it asks for a drain, but no other node can serve");
        int percent = service.PercentOf(node);
        return percent < 100 ? ("starting", $"slow start, at {percent} % of its weight") : ("active", null);
    }

    private static (string, string?) OutOfRing(NodeRecord node, ServiceRecord service, ClusterState state) => node switch
    {
        { Phase: NodePhase.Blacklisted } => ("blacklisted", StateDocuments.ReasonOf(node, state) is { Length: > 0 } why ? why : null),
        { Phase: NodePhase.Down, DownReason: DownReason.NotServing } when Follows(node, service, state) => ("down", FollowsOthers),
        { Phase: NodePhase.Down } => ("down", Describe(node.DownReason)),
        { Draining: true } => ("draining", "an operator has drained it"),
        _ when service.WeightOf(node) == 0 || node.EffectiveWeight == 0 => ("draining", "its weight is 0"),
        { Phase: NodePhase.Probing } => ("checking", "it has not passed enough checks yet"),
        _ when service.Pending is { IsNew: true } => ("checking", "the service is new"),
        _ when service.IsSwitching && !service.HasFailedChange && !service.Forwarded.Includes(node) =>
            ("checking", "the service still uses its former list"),
        _ when node.DrainRequests.Contains(service.Name) => ("draining", "it asks for a drain"),
        { IsSpared: true } when !service.CanServe(node) => ("failing", "it sends no heartbeats, and stays only in other services"),
        _ when !service.CanServe(node) && Follows(node, service, state) => ("failing", FollowsOthers),
        _ when !service.CanServe(node) => ("failing", "it fails the check of this service"),
        _ when service.Bypasses(node) => ("failing", "bypassed: it passes its check, but connections fail on the clients' path"),
        _ when service.Definition.Scheduler == Scheduler.First || service.IsOnBackup => ("standby", $"{service.Chosen} is in use"),
        _ when state.ControllerOf(service.Definition.Group) is not null =>
            ("standby", "enough other nodes serve; in Kubernetes, it is cordoned, excluded, or without a network or ready pods"),
        _ => ("standby", "enough other nodes serve"),
    };

    /// <summary>Whether a service has no check of its own, and other services of the node have one.</summary>
    private static bool Follows(NodeRecord node, ServiceRecord service, ClusterState state) =>
        !service.Definition.IsIndependent && service.Definition.CheckIn(state.StateVersion) is null
        && state.ServicesOf(node).Any(other => other.Definition.CheckIn(state.StateVersion) is not null);

    private static string Describe(DownReason reason) => reason switch
    {
        DownReason.Timeout or DownReason.Silent => "it is silent",
        DownReason.NotServing => "it fails its checks",
        DownReason.Leaving => "it has stopped",
        DownReason.AddressLost => "another node has its address",
        DownReason.Unanswered => "no replica can connect to it",
        DownReason.Drained => "it was drained, and has closed its ports",
        _ => StateDocuments.Word(reason),
    };
}
