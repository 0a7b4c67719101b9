using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Rules;

/// <summary>Records when a node leaves a UDP service, and lets the flows of that service move after flow_grace.</summary>
internal static class DepartureRules
{
    /// <summary>Returns the departures of a node that changes. A drain is none: the node still serves its flows.</summary>
    public static ImmutableArray<ServiceDeparture> After(ClusterState state, NodeRecord? before, NodeRecord after)
    {
        if (before is null || state.StateVersion < ServiceDeparture.VersionMin || (after.Services.IsEmpty && after.NotServing.IsEmpty))
            return [];
        ImmutableArray<ServiceDeparture>.Builder departures = ImmutableArray.CreateBuilder<ServiceDeparture>();
        foreach (ServiceRecord service in state.Services.Values)
        {
            if (service.Definition.Protocol != Protocol.Udp || Answers(after, service.Name))
                continue;
            if (before.Departures.FirstOrDefault(known => known.Service == service.Name) is { } earlier)
                departures.Add(earlier);
            else if (Answers(before, service.Name))
                departures.Add(new ServiceDeparture(service.Name, state.LogTime));
        }

        return departures.ToImmutable();
    }

    /// <summary>When flow_grace ends next for a service that the node has left; null if none is waiting.</summary>
    public static LogTime? NextExpiry(NodeRecord node, long graceMs) =>
        node.Departures.IsEmpty ? null : node.Departures.Min(departure => departure.Since?.Plus(graceMs));

    /// <summary>Creates no event: that of the failed check or of the changed list has told of the departure.</summary>
    public static CommandAnswer Expire(Transition t, DeparturesExpired command)
    {
        if (t.State.FindNode(command.Node) is not { } node)
            return t.UnknownNode(command.Node);
        long graceMs = t.State.NodeHealth.FlowGraceMs;
        if (NextExpiry(node, graceMs) <= t.Now)
            t.SetDepartures(node, [.. node.Departures.Select(d => d.Since?.Plus(graceMs) <= t.Now ? d with { Since = null } : d)]);
        return t.Ok();
    }

    private static bool Answers(NodeRecord node, string service) => node.Serves(service) || node.DrainRequests.Contains(service);
}
