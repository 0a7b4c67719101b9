using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>
/// The steps before and after a <see cref="DefinitionChange"/> from state version <see cref="StateVersions.GracefulChanges"/> on: renames,
/// removals that keep connections, and weights of a file that replace those of commands.
/// </summary>
internal sealed class GracefulChange
{
    private readonly Transition _t;
    private readonly string[] _reweighted;

    private GracefulChange(Transition t, string[] reweighted) => (_t, _reweighted) = (t, reweighted);

    /// <summary>Renames services and nodes, and removes the nodes that leave. Returns null in earlier state versions.</summary>
    /// <param name="endsConnections">Whether the connections of removed and moved nodes end at once.</param>
    public static GracefulChange? Begin(Transition t, DefinitionChange change, bool endsConnections)
    {
        if (t.State.StateVersion < StateVersions.GracefulChanges)
            return null;
        Renames renames = RenameRules.Apply(t, change);
        if (!endsConnections)
            RemoveNodes(t, change);
        return new GracefulChange(t, [.. FindReweighted(t.State, change, renames)]);
    }

    /// <summary>Runs after all services and nodes have their new definitions.</summary>
    public void Finish()
    {
        ClusterState state = _t.State;
        _t.State = state with { Lingering = state.Lingering.Except(state.Lingering.Where(place => LingeringRules.IsHeld(state, place))) };
        foreach (string node in _reweighted)
            NodeCommandRules.Apply(_t, new SetNodeWeight(node, Weight: null, Force: true));
    }

    private static void RemoveNodes(Transition t, DefinitionChange change)
    {
        ClusterState state = t.State;
        FlowEndings endings = new(state);
        foreach (NodeRecord node in change.RemovedNodes.Select(state.FindNode).OfType<NodeRecord>().Where(node => node.Place is not null))
        {
            foreach (NodePlace place in node.Places)
                LingeringRules.Keep(t, node, place, endings);
            RegistrationRules.Drop(t, node);
            t.Record(EventKind.NodeRemoved, node.Name, TextCode.Ordered);
        }

        int newPlaces = 0;
        foreach (NodeDefinition next in change.Nodes)
        {
            NodeRecord? node = t.State.FindNode(next.Name);
            if (next.Address.Equals(node?.Place?.Address))
                continue;
            if (node?.Place is not null)
                LingeringRules.Keep(t, node, node.Place, endings);
            if (LingeringRules.FindOwn(t.State, next.Name, next.Group, next.Address) is null)
                newPlaces++;
        }
        // One search for the oldest places serves thousands of nodes.
        LingeringRules.MakeRoom(t, newPlaces);
    }

    /// <summary>Returns the nodes whose weight was edited in the file. The weight 0 of a command is a drain, and stays.</summary>
    private static IEnumerable<string> FindReweighted(ClusterState state, DefinitionChange change, Renames renames)
    {
        if (change.FormerFile is not { } file)
            return [];
        HashSet<(string, ushort)> unedited = [.. file.Nodes.Select(node => (renames.OfNode(node.Name), node.Weight))];
        return change.Nodes.Where(next => !unedited.Contains((next.Name, next.Weight)))
            .Where(next => state.FindNode(next.Name) is { WeightOverride: > 0 } node && node.Weight != next.Weight)
            .Select(next => next.Name);
    }
}
