using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Rules;

/// <summary>Keeps the places of removed nodes for their open connections, and gives them up.</summary>
internal static class LingeringRules
{
    /// <summary>Marks the place of a node that is about to leave it, if connections can last there.</summary>
    public static void Keep(Transition t, NodeRecord node, NodePlace left, FlowEndings endings)
    {
        if (endings.IsPastAllGrace(node))
            return;
        NodeFlows flows = endings.Of(node).Flows;
        ServiceDefinition[] own = [.. t.State.ServicesOf(node).Select(service => service.Definition)];
        // A gale-node usually gives up its second address because the machine has lost it.
        bool mayBeGone = left == node.SecondPlace && (!node.IsStatic || !node.SecondNotServing.IsEmpty);
        LingeringPlace place = new(node.Name, node.Group, left, node.ForwardedPort, t.Index)
        {
            Until = EndOfGrace(t.State, node, own),
            MovesDatagrams = flows == NodeFlows.KeepConnections || mayBeGone
                || own.Any(service => service.Protocol == Protocol.Udp && node.Failing.Contains(service.Name)),
            DirectPorts = [.. own.Where(service => service.Forwarding != ForwardingMode.L4).Select(service => service.Port).Distinct()],
        };
        if (t.State.Services.Values.Any(service => place.MayServe(service.Definition)))
            t.State = t.State with { Lingering = t.State.Lingering.Add(place) };
    }

    /// <summary>Returns the places that a node of an owner has left.</summary>
    public static IEnumerable<LingeringPlace> Of(ClusterState state, string name, string group) =>
        Named(state, name).Where(place => place.Group == group);

    public static bool IsKept(ClusterState state, string name, NodePlace place) => Named(state, name).Any(kept => kept.Place == place);

    /// <summary>Returns the place that a node gets back with its connections; null if it has left none at the address.</summary>
    public static LingeringPlace? FindOwn(ClusterState state, string name, string group, IPAddress address) =>
        Of(state, name, group).FirstOrDefault(place => place.Place.Address.Equals(address));

    /// <summary>Whether a place is only marked, and its node still has it.</summary>
    public static bool IsHeld(ClusterState state, LingeringPlace place) => state.FindNode(place.Name)?.Place == place.Place;

    /// <summary>Ends the connections at the former addresses of a node.</summary>
    public static void End(Transition t, NodeRecord node) => End(t, Of(t.State, node.Name, node.Group));

    public static void End(Transition t, IEnumerable<LingeringPlace> places)
    {
        foreach (LingeringPlace place in places)
        {
            t.State = t.State with { Lingering = t.State.Lingering.Remove(place) };
            RegistrationRules.Retire(t, place.Place, place.Name);
        }
    }

    /// <summary>Creates no event: the release of the retired place has one.</summary>
    public static CommandAnswer Apply(Transition t, PlaceEmptied command)
    {
        if (Named(t.State, command.Node).FirstOrDefault(place => place.Place.Generation == command.Generation) is not { } emptied)
            return t.NotFound($"node '{command.Node}' has left no place of generation {command.Generation.Value}");
        if (emptied.Since != command.Seen)
            return t.Stale($"node '{command.Node}' has left its place at index {emptied.Since}, not at {command.Seen}");
        End(t, [emptied]);
        return t.Ok();
    }

    /// <summary>Frees the oldest places, as far as new nodes would otherwise get no index.</summary>
    public static void MakeRoom(Transition t, int nodes)
    {
        ClusterState state = t.State;
        int missing = nodes - (ForwardingTable.NodesMax - state.NodeIndexNext) - state.NodeIndexesFree.Count;
        if (missing <= 0 || state.Lingering.IsEmpty)
            return;
        LingeringPlace[] oldest = [.. state.Lingering.Where(p => !IsHeld(state, p)).OrderBy(p => p.Since.Value).Take(missing)];
        t.State = state with
        {
            Lingering = state.Lingering.Except(oldest),
            NodeIndexesFree = state.NodeIndexesFree.AddRange(oldest.Select(place => place.Place.Index.Value)),
        };
    }

    private static IEnumerable<LingeringPlace> Named(ClusterState state, string name)
    {
        ImmutableSortedSet<LingeringPlace> all = state.Lingering;
        int first = all.IndexOf(new LingeringPlace(name, "", new NodePlace(default, default, IPAddress.None), 0, default));
        for (int i = Math.Max(first, ~first); i < all.Count && all[i].Name == name; i++)
            yield return all[i];
    }

    /// <summary>A removal does not prolong the connections of a failed node beyond the longest flow_grace of its services.</summary>
    private static LogTime? EndOfGrace(ClusterState state, NodeRecord node, ServiceDefinition[] services)
    {
        if (node.Phase is NodePhase.Routable or NodePhase.Probing || node.DownReason == DownReason.Drained)
            return null;
        long ofCluster = state.NodeHealth.FlowGraceMs;
        long[] graces = [.. services.Select(service => service.FlowGraceMs ?? ofCluster).DefaultIfEmpty(ofCluster)];
        return graces.Contains(ServiceDefinition.Forever) ? null : node.PhaseSince.Plus(graces.Max());
    }
}
