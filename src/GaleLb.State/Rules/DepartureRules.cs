using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.State.Rules;

/// <summary>
/// Records when a node leaves a service, and ends the flows of that service after flow_grace. This concerns UDP services, whose flows have
/// no end of their own, and services with a flow_grace of their own. A drain is no departure: the node still serves its flows.
/// </summary>
internal static class DepartureRules
{
    /// <summary>Returns the departures of a node that changes.</summary>
    /// <param name="former">The former record of a service that changes, or null.</param>
    public static ImmutableArray<ServiceDeparture> After(
        ClusterState state, NodeRecord? before, NodeRecord after, ServiceRecord? former = null)
    {
        if (before is null || state.StateVersion < StateVersions.Departures)
            return [];
        ImmutableArray<ServiceDeparture>.Builder departures = ImmutableArray.CreateBuilder<ServiceDeparture>();
        foreach (ServiceRecord service in state.Services.Values)
        {
            if (service.Definition is { Protocol: Protocol.Tcp, FlowGraceMs: null, Scheduler: not Scheduler.First })
                continue;
            ServiceDeparture? known = before.Departures.FirstOrDefault(departure => departure.Service == service.Name);
            bool wasMember = (former?.Name == service.Name ? former : service).Includes(before);
            if (Of(service, before, after, known, wasMember, state.LogTime) is { } departure)
                departures.Add(departure);
        }

        return departures.ToImmutable();
    }

    /// <summary>Brings the departures up to date after a service was added or changed.</summary>
    /// <param name="former">Null if the service is new.</param>
    public static void Follow(Transition t, string service, ServiceRecord? former)
    {
        ServiceRecord changed = t.State.Services[service];
        foreach (NodeRecord node in t.State.Nodes.Values)
        {
            bool isKnown = node.Departures.Any(departure => departure.Service == service);
            bool mayLeave = changed.Includes(node) ? changed.Definition.FlowGraceMs is not null : former?.Includes(node) == true;
            if (!isKnown && !mayLeave)
                continue;
            // A known departure is stored again, because the leader looks for expiries only when nodes change.
            ImmutableArray<ServiceDeparture> departures = After(t.State, node, node, former);
            if (isKnown || !departures.SequenceEqual(node.Departures))
                t.SetDepartures(node, departures);
        }
    }

    /// <summary>Returns the departures to pass to <see cref="After"/> for a node that a rename or restore takes from a service.</summary>
    public static ImmutableArray<ServiceDeparture> WithLeft(NodeRecord node, ServiceRecord service, LogTime now) =>
        Of(service, node, node, known: null, wasMember: true, now) is { } left ? node.Departures.Add(left) : node.Departures;

    /// <summary>
    /// Prepares a node that joins services, and counts as failing there until it is checked. It may still have TCP connections from an
    /// earlier time in them, which only a real failure may end. Returns the node as it is stored then.
    /// </summary>
    public static NodeRecord AwaitChecks(Transition t, NodeRecord node, IEnumerable<ServiceRecord> joined)
    {
        IEnumerable<ServiceDeparture> lasting = joined
            .Where(service => service.Definition is { Protocol: Protocol.Tcp, FlowGraceMs: not null, Scheduler: not Scheduler.First })
            .Select(service => new ServiceDeparture(service.Name, t.Now) { IsDrained = true });
        ImmutableArray<ServiceDeparture> all = [.. node.Departures.UnionBy(lasting, departure => departure.Service)];
        if (all.Length == node.Departures.Length || t.State.StateVersion < StateVersions.HeldLists)
            return node;
        t.SetDepartures(node, all);
        return t.State.Nodes[node.Name];
    }

    /// <summary>When flow_grace ends next for a service that the node has left; null if none is waiting.</summary>
    public static LogTime? NextExpiry(ClusterState state, NodeRecord node) =>
        node.Departures.IsEmpty ? null : node.Departures.Min(departure => Expiry(state, departure));

    /// <summary>Creates no event: that of the failed check or of the changed list has told of the departure.</summary>
    public static CommandAnswer Expire(Transition t, DeparturesExpired command)
    {
        if (t.State.FindNode(command.Node) is not { } node)
            return t.UnknownNode(command.Node);
        if (NextExpiry(t.State, node) <= t.Now)
            t.SetDepartures(node, [.. node.Departures.Select(d => Expiry(t.State, d) <= t.Now ? d with { Since = null } : d)]);
        return t.Ok();
    }

    private static LogTime? Expiry(ClusterState state, ServiceDeparture departure) =>
        (state.FindService(departure.Service)?.Definition.FlowGraceMs ?? state.NodeHealth.FlowGraceMs) is not ServiceDefinition.Forever
            and long graceMs && !departure.IsDrained
            ? departure.Since?.Plus(graceMs)
            : null;

    private static ServiceDeparture? Of(
        ServiceRecord service, NodeRecord before, NodeRecord after, ServiceDeparture? known, bool wasMember, LogTime now)
    {
        ServiceDefinition definition = service.Definition;
        bool isUdp = definition.Protocol == Protocol.Udp, isFirst = definition.Scheduler == Scheduler.First;
        ServiceDeparture begun = new(service.Name, definition.FlowGraceMs == 0 ? null : now);
        if (!service.Includes(after))
        {
            if (isFirst && (wasMember || known is not null))
                return begun with { Since = null };
            return known ?? (isUdp && wasMember ? begun : null);
        }

        // The forwarding table ends the flows of all members but the chosen one.
        if (isFirst)
            return null;
        bool fails = !Answers(after, service.Name);
        if (definition.FlowGraceMs is null)
        {
            if (!fails)
                return null;
            return known ?? (wasMember && Answers(before, service.Name) ? begun : null);
        }

        if (!fails && after.Phase is (NodePhase.Routable or NodePhase.Probing))
            return after.Phase == NodePhase.Probing ? known : null;
        if (known is not null || isUdp)
            return known ?? begun;
        // A drained node may close its port, but not vanish.
        bool isDrained = after.Draining || after.EffectiveWeight == 0 || service.WeightOf(after) == 0;
        bool keepsConnections = after.Phase switch
        {
            NodePhase.Down => after.DownReason == DownReason.Drained,
            NodePhase.Blacklisted => false,
            _ => isDrained,
        };
        if (keepsConnections)
            return null;
        return after.Phase == NodePhase.Routable && before.DrainRequests.Contains(service.Name)
            ? new ServiceDeparture(service.Name, now) { IsDrained = true }
            : begun;
    }

    private static bool Answers(NodeRecord node, string service) => node.Passes(service) || node.DrainRequests.Contains(service);
}
