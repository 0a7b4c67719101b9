using GaleLb.Api;
using GaleLb.LoadBalancer.Local;
using GaleLb.State;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Rest.Watching;

/// <summary>Streams all nodes, then changes. A resumed stream begins with the changes if the client's state is still kept.</summary>
/// <param name="sent">The last state that the client has seen; null for a new stream.</param>
/// <param name="selects">Filters nodes. A node that no longer matches is reported as removed.</param>
/// <param name="refresh">Reads the nodes' heartbeats from the leader.</param>
/// <param name="whole">Creates the response of a single read.</param>
/// <param name="changes">Creates a message with new and changed nodes and the names of removed ones.</param>
internal sealed class NodeFeed(
    StateStore store, ClusterState? sent, Func<NodeRecord, bool> selects, Func<CancellationToken, ValueTask> refresh,
    Func<ClusterState, IEnumerable<NodeRecord>, NodesDocument> whole,
    Func<ClusterState, IEnumerable<NodeRecord>, IReadOnlyList<string>, NodeChangesDocument> changes) : IWatchFeed
{
    private ClusterState? _sent = sent;

    public LogIndex? Reached => _sent?.AppliedIndex;

    public ValueTask PrepareAsync(CancellationToken left) =>
        ReferenceEquals(_sent?.Nodes, store.State.Nodes) ? ValueTask.CompletedTask : refresh(left);

    public IEnumerable<WatchMessage> Next()
    {
        ClusterState state = store.State;
        if (_sent is null)
        {
            yield return WatchMessage.Of(
                "nodes", state.AppliedIndex, whole(state, state.Nodes.Values.Where(selects)), RestJson.Answers.NodesDocument);
        }
        else if (!ReferenceEquals(_sent.Nodes, state.Nodes))
        {
            List<NodeRecord> changed = [.. state.Nodes.Values.Where(node => node.LastChange > _sent.AppliedIndex && selects(node))];
            List<string> removed = [];
            foreach (NodeRecord before in _sent.Nodes.Values.Where(selects))
            {
                if (state.FindNode(before.Name) is not { } now || !selects(now))
                    removed.Add(before.Name);
                else if (now.LoadShare != before.LoadShare && now.LastChange <= _sent.AppliedIndex)
                    changed.Add(now); // A node keeps its index when only its load share changes.
            }

            if (changed.Count > 0 || removed.Count > 0)
            {
                yield return WatchMessage.Of(
                    "changes", state.AppliedIndex, changes(state, changed, removed), RestJson.Answers.NodeChangesDocument);
            }
        }
        _sent = state;
    }
}
