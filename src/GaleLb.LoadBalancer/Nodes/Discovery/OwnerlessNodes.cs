using GaleLb.State;
using GaleLb.State.Events;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>
/// Finds nodes that a source has defined after it was removed, which a leader of release 3564d20f can do. They look like nodes of the
/// operator, except for the origin of their first event.
/// </summary>
internal static class OwnerlessNodes
{
    private const int ShownMax = 10;

    /// <summary>Returns one warning for all such nodes, or none.</summary>
    public static IEnumerable<string> Warnings(ClusterState state)
    {
        string[] names = [.. state.Nodes.Values.Where(node => node is { IsDefined: true, Group.Length: 0 } && IsOwnerless(state, node))
            .Select(node => node.Name).Take(ShownMax)];
        if (names.Length > 0)
        {
            yield return "a source that no longer exists has left nodes outside of groups, where they can serve your services: "
                + $"{string.Join(", ", names)}; remove them with galectl node remove";
        }
    }

    private static bool IsOwnerless(ClusterState state, NodeRecord node)
    {
        StateEvent? first = state.EventsAfter(node.RegisteredIndex.Previous()).FirstOrDefault();
        bool isFromSource =
            first?.Index == node.RegisteredIndex && first.Origin.StartsWith(SourceFollower.OriginPrefix, StringComparison.Ordinal);
        if (!isFromSource || state.Baseline.Sources.Any(source => source.CouldName(node.Name)))
            return false;
        return !state.Baseline.Nodes.Any(listed => listed.Name == node.Name);
    }
}
