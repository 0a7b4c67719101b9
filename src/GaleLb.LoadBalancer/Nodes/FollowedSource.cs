using System.Collections.Immutable;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes;

/// <summary>A source of nodes with its last good answer, which stays while there is no other.</summary>
internal sealed class FollowedSource(NodeSource source, TimeSpan dnsTimeout)
{
    private static readonly TimeSpan RefusedRetry = TimeSpan.FromMinutes(1);

    private readonly Dictionary<NodeOrder, (string Reason, TimeSpan RetryAt)> _refused = [];
    private string? _problem;

    public NodeSource Source => source;

    public ISourceReader Reader { get; } = source.IsFile ? new FileReader(source) : new DnsReader(source, dnsTimeout);

    /// <summary>Empty until there was a good answer.</summary>
    public ImmutableArray<NodeDefinition> Nodes { get; private set; } = [];

    /// <summary>When to read the source again.</summary>
    public TimeSpan NextAt { get; set; }

    /// <summary>Why the source or some of its nodes cannot be used; null if all is well.</summary>
    public string? Problem => _problem ?? _refused.Values.Select(refused => refused.Reason).FirstOrDefault();

    /// <param name="findObstacle">Returns why a node cannot be used; null if it can.</param>
    /// <exception cref="SourceException">No node can be used, or there are too many.</exception>
    public void Take(ImmutableArray<NodeDefinition> nodes, Func<NodeDefinition, string?> findObstacle)
    {
        (NodeDefinition Node, string? Obstacle)[] all = [.. nodes.DistinctBy(node => node.Name).Select(node => (node, findObstacle(node)))];
        SourceException.ThrowIfTooMany(source, all.Length);
        NodeDefinition[] usable = [.. all.Where(found => found.Obstacle is null).Select(found => found.Node)];
        string? problem = all.Select(found => found.Obstacle).FirstOrDefault(obstacle => obstacle is not null);
        if (usable.Length == 0)
            throw new SourceException(problem ?? $"{source.Location} has no address");
        if (!usable.SequenceEqual(Nodes))
            _refused.Clear();
        (Nodes, _problem) = ([.. usable], problem);
    }

    /// <summary>The last good answer stays.</summary>
    public void Fail(string problem) => _problem = problem;

    /// <summary>The cluster has refused an order. It is repeated later, or when the answer has changed.</summary>
    public void Refuse(NodeOrder order, string reason, TimeSpan now) => _refused[order] = (reason, now + RefusedRetry);

    public void Accept(NodeOrder order) => _refused.Remove(order);

    /// <summary>
    /// Returns what differs between the answer and the cluster. A node that is no longer in the answer gets no new connections as soon as
    /// another one can take them, and is removed when its server has ended.
    /// </summary>
    public IEnumerable<NodeOrder> Decide(ClusterState state, TimeSpan now) =>
        Nodes.IsEmpty
            ? []
            : Differences(state).Where(
                order => !_refused.TryGetValue(order, out (string Reason, TimeSpan RetryAt) refused) || now >= refused.RetryAt);

    private IEnumerable<NodeOrder> Differences(ClusterState state)
    {
        foreach (NodeDefinition node in Nodes)
        {
            if (!node.Equals(state.FindNode(node.Name)?.Definition))
                yield return new DefineNode(node);
        }

        if (!Nodes.Any(node => state.FindNode(node.Name) is { InRing: true }))
            yield break;
        HashSet<string> present = [.. Nodes.Select(node => node.Name)];
        foreach (NodeRecord node in state.Nodes.Values)
        {
            if (node.Definition is not { } defined || present.Contains(node.Name) || !source.Owns(defined))
                continue;
            if (node.Weight != 0)
                yield return new DefineNode(defined with { Weight = 0 });
            else if (node.OrderedWeight is > 0)
                yield return new SetNodeWeight(node.Name, null, Force: true);
            else if (node.Phase == NodePhase.Down)
                yield return new RemoveNode(node.Name, Force: true);
        }
    }
}
