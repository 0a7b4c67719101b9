using System.Collections.Immutable;
using GaleLb.LoadBalancer.Access;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>
/// A source of nodes with its last good answer, which stays while there is no other. Only <see cref="Problem"/>,
/// <see cref="Warning"/> and <see cref="Claims"/> are thread-safe.
/// </summary>
/// <param name="group">The owner of the source; empty for the configuration files.</param>
internal sealed class FollowedSource(string group, NodeSource source, ISourceReader reader)
{
    /// <summary>How long to wait after a failure.</summary>
    private static readonly TimeSpan Retry = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan RefusedRetry = TimeSpan.FromMinutes(1);

    private readonly TimeSpan _hold = TimeSpan.FromMilliseconds(source.HoldMs);
    private readonly Dictionary<NodeCommand, (string Reason, TimeSpan RetryAt)> _refused = [];

    /// <summary>Empty until there was a good answer.</summary>
    private Dictionary<string, NodeDefinition> _nodes = [];

    /// <summary>The nodes that still have a weight, with the time of the first answer without them.</summary>
    private Dictionary<string, TimeSpan> _missingSince = [];
    private TimeSpan _answeredAt;
    private volatile string? _problem;
    private volatile string? _refusal;
    private volatile string? _remark;
    private volatile string? _overlap;
    private volatile string[] _claims = [];

    public string Group => group;

    public NodeSource Source => source;

    /// <summary>Only DNS sources of groups have limits, because only the operator adds other ones.</summary>
    public TargetLimits Limits { get; } = group.Length == 0 || !source.IsDns ? TargetLimits.None : source.Limits;

    public ISourceReader Reader => reader;

    public LeavingNodes Leaving { get; } = new();

    /// <summary>The last round of this source.</summary>
    public Task Work { get; set; } = Task.CompletedTask;

    /// <summary>When to read the source again.</summary>
    public TimeSpan NextAt { get; private set; }

    /// <summary>Why the source or some of its nodes cannot be used; null if all is well.</summary>
    public string? Problem => _problem ?? _overlap ?? _refusal;

    public string? Warning => Problem ?? _remark;

    /// <summary>The nodes of other sources whose addresses this one needs, because no other node of its answer works.</summary>
    public IReadOnlyList<string> Claims => _claims;

    /// <summary>Returns the nodes of this source that have a weight.</summary>
    public ImmutableArray<NodeDefinition> Present(ClusterState state) =>
        [.. Owned(state).Where(node => node.Weight > 0).Select(node => node.Definition!)];

    /// <param name="findObstacle">Returns why a node cannot be used; null if it can.</param>
    /// <exception cref="SourceException">No node can be used, or there are too many.</exception>
    public void Take(SourceAnswer answer, Func<NodeDefinition, string?> findObstacle, ClusterState state, TimeSpan now)
    {
        (NodeDefinition Node, string? Obstacle)[] all =
            [.. answer.Nodes.DistinctBy(node => node.Name).OrderBy(node => node.Name, StringComparer.Ordinal)
                .Select(node => (node, findObstacle(node)))];
        SourceException.ThrowIfTooMany(source, all.Length);
        NodeDefinition[] usable = [.. all.Where(found => found.Obstacle is null).Select(found => found.Node)];
        string? problem = answer.Problem ?? all.Select(found => found.Obstacle).FirstOrDefault(obstacle => obstacle is not null);
        if (usable.Length == 0)
            throw new SourceException(problem ?? $"{source.Location} has no address");
        if (!usable.SequenceEqual(_nodes.Values))
        {
            _refused.Clear();
            _refusal = null;
        }
        (_nodes, _problem, _remark, _answeredAt) = (usable.ToDictionary(node => node.Name), problem, answer.Remark, now);
        _missingSince = Gone(state).Where(node => node.Weight > 0)
            .ToDictionary(node => node.Name, node => _missingSince.GetValueOrDefault(node.Name, now));

        NextAt = now + (answer.Problem is not null && Retry < answer.ValidFor ? Retry : answer.ValidFor);
        // Several answers must confirm that a held address is gone, however long each one is valid.
        if (_missingSince.Values.Any(since => now - since < _hold) && now + (_hold / 4) < NextAt)
            NextAt = now + (_hold / 4);
    }

    /// <summary>The last good answer stays.</summary>
    public void Fail(string problem, TimeSpan now) => (_problem, NextAt) = (problem, now + Retry);

    /// <summary>Records the cluster's answer to a command. A refused one is repeated later, or when the source has changed.</summary>
    public void Record(NodeCommand command, CommandAnswer answer, TimeSpan now)
    {
        if (answer.Outcome == CommandOutcome.PreconditionFailed)
            return; // The next round decides again.
        if (answer.IsOk)
            _refused.Remove(command);
        else if (command is DefineNode) // The others fail only if the node is gone.
            _refused[command] = (answer.Message, now + RefusedRetry);
        _refusal = _refused.Values.Select(refused => refused.Reason).FirstOrDefault();
    }

    /// <summary>Returns the commands that make the cluster agree with the answer, except for removals.</summary>
    public NodeCommand[] Decide(ClusterState state, TimeSpan now)
    {
        List<NodeCommand> due = [];
        List<NodeCollision> overlaps = [];
        foreach (NodeCommand command in Differences(state))
        {
            if (command is DefineNode define && FindOverlap(state, define.Definition) is { } overlap)
                overlaps.Add(overlap);
            else if (!_refused.TryGetValue(command, out (string Reason, TimeSpan RetryAt) refused) || now >= refused.RetryAt)
                due.Add(command);
        }

        _overlap = overlaps.Select(Describe).FirstOrDefault();
        bool awaitsChecks = due.Exists(command => command is DefineNode { Definition.Weight: > 0 })
            || _nodes.Keys.Any(name => FindOfOwner(state, name) is { Phase: NodePhase.Probing });
        _claims = awaitsChecks || HasNodeInRing(state) ? [] : [.. overlaps.Where(one => one.Node.Weight > 0).Select(one => one.Other.Name)];
        return [.. due];
    }

    /// <summary>Returns the claimed nodes that have left this source. After a swap, they would wait for each other for ever.</summary>
    public string[] Yielded(ClusterState state, IEnumerable<string> claims) =>
        [.. Gone(state).Where(node => node.Weight == 0 || IsHoldOver(node)).Select(node => node.Name).Where(name => claims.Contains(name))];

    /// <summary>Returns why the limits of the source do not allow a node; null if they do. A present node keeps its address.</summary>
    public string? FindBeyondLimits(NodeDefinition node, ClusterState state, OwnPorts ownPorts) =>
        (FindOfOwner(state, node.Name)?.Definition?.Address.Equals(node.Address) == true ? null : Limits.FindObstacle(node.Address))
        ?? (Limits.AllowsOwnPorts ? null : FindBeyondGroup(node with { Group = group }, state, ownPorts));

    /// <summary>Returns the present nodes that the limits do not allow, for instance because a member has got the address.</summary>
    public string[] Forbidden(ClusterState state, OwnPorts ownPorts) => Limits.AllowsOwnPorts
        ? []
        : [.. Owned(state).Where(node => ownPorts.FindObstacle(node.Definition!) is not null).Select(node => node.Name)];

    /// <summary>Returns the nodes that have left the source and get no new connections.</summary>
    public NodeRecord[] Drained(ClusterState state) => [.. Gone(state).Where(node => node is { Weight: 0, EffectiveWeight: 0 })];

    private string? FindBeyondGroup(NodeDefinition node, ClusterState state, OwnPorts ownPorts) =>
        ownPorts.FindObstacle(node) ?? new ForeignServers(state, group) { IsOfMember = ownPorts.IsOfMember }.FindObstacle(node);

    /// <summary>A node that has left the source gets the weight 0 as soon as another one can take its connections.</summary>
    private IEnumerable<NodeCommand> Differences(ClusterState state)
    {
        foreach (NodeDefinition node in _nodes.Values)
        {
            if (!node.Equals(FindOfOwner(state, node.Name)?.Definition))
                yield return new DefineNode(node);
        }

        bool isReplaced = HasNodeInRing(state);
        foreach (NodeRecord node in Gone(state).Where(node => isReplaced || node.Phase == NodePhase.Down))
        {
            if (node.Weight == 0)
            {
                if (node.WeightOverride is > 0)
                    yield return new SetNodeWeight(node.Name, null, Force: true);
            }
            else if (IsHoldOver(node))
            {
                yield return new DefineNode(node.Definition! with { Weight = 0 });
            }
        }
    }

    /// <summary>Returns the collision with a node of another source of the same owner; null if there is none.</summary>
    private NodeCollision? FindOverlap(ClusterState state, NodeDefinition node)
    {
        IEnumerable<NodeDefinition> neighbours =
            state.NodesAt(node.Address).Where(other => other.IsStatic && other.Group == group).Select(other => other.Definition!);
        IEnumerable<NodeDefinition> ofOtherSources =
            neighbours.Where(other => !source.Owns(other) && state.SourcesOf(group).Any(sibling => sibling.Owns(other)));
        return ofOtherSources
            .Select(other => NodeCollision.Find(state.Services.Values.Select(s => s.Definition), [other, node with { Group = group }]))
            .FirstOrDefault(collision => collision is not null);
    }

    private static string Describe(NodeCollision overlap) => overlap.Node.Port != overlap.Other.Port
        ? overlap.Message
        : $"{overlap.Address} still belongs to node '{overlap.Other.Name}' of another source; unless that node is draining, "
        + "give its source another address or remove that source (one that fails keeps its nodes)";

    private bool HasNodeInRing(ClusterState state) => _nodes.Keys.Any(name => FindOfOwner(state, name) is { InRing: true });

    private bool IsHoldOver(NodeRecord node) => _answeredAt - _missingSince.GetValueOrDefault(node.Name, _answeredAt) >= _hold;

    private IEnumerable<NodeRecord> Gone(ClusterState state) =>
        _nodes.Count == 0 ? [] : Owned(state).Where(node => !_nodes.ContainsKey(node.Name));

    private NodeRecord? FindOfOwner(ClusterState state, string name) =>
        state.FindNode(name) is { } node && node.Group == group ? node : null;

    private IEnumerable<NodeRecord> Owned(ClusterState state) => state.Nodes.Values
        .Where(node => node.Group == group && node.Name.StartsWith(source.Name, StringComparison.Ordinal))
        .Where(node => node.Definition is { } defined && source.Owns(defined));
}
