using GaleLb.State;
using GaleLb.State.Events;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>
/// Finds nodes that a source has defined after it was removed, which a leader of release 3564d20f can do. They look like nodes of the
/// operator, except for the origin of their first event.
/// </summary>
internal sealed class OwnerlessNodes
{
    private const int ShownMax = 10;

    private volatile Result? _last;

    private sealed record Result(ClusterState State, string[] Warnings);

    /// <summary>Returns one warning for all such nodes, or none. Each status asks, and 10,000 nodes take milliseconds.</summary>
    public IEnumerable<string> Warnings(ClusterState state)
    {
        Result? last = _last;
        if (last is null || !ReferenceEquals(last.State.Nodes, state.Nodes) || !ReferenceEquals(last.State.Baseline, state.Baseline))
            _last = last = new Result(state, [.. Find(state)]);
        return last.Warnings;
    }

    private static IEnumerable<string> Find(ClusterState state)
    {
        string[] names = [.. state.Nodes.Values.Where(node => node is { IsStatic: true, Group.Length: 0 } && IsOwnerless(state, node))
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
