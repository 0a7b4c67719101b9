using GaleLb.State;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>The records of all paths that have been probed. Not thread-safe.</summary>
internal sealed class PathTable
{
    private readonly Dictionary<ClientPath, PathRecord> _all = [], _unusual = [];
    private readonly HashSet<Task> _abandoned = [];
    private (object Services, object Nodes)? _followed;

    /// <summary>The paths that are troubled or refuted. A round looks at no others, unless it probes them.</summary>
    public IReadOnlyDictionary<ClientPath, PathRecord> Unusual => _unusual;

    /// <summary>The paths to the nodes that their services bypass.</summary>
    public IReadOnlyList<ClientPath> Bypassed { get; private set; } = [];

    /// <summary>The probes whose results are not recorded yet.</summary>
    public Dictionary<ClientPath, (Task<ProbeOutcome> Outcome, TimeSpan SentAt)> Running { get; } = [];

    public PathRecord this[ClientPath path]
    {
        get => _all.GetValueOrDefault(path, PathRecord.None);
        set
        {
            _all[path] = value;
            if (value.IsTroubled || value.Health == PathHealth.Refuted)
                _unusual[path] = value;
            else
                _unusual.Remove(path);
        }
    }

    /// <summary>The probes of forgotten paths that have ended since the last call. Only their errors count.</summary>
    public Task[] TakeAbandoned()
    {
        Task[] ended = [.. _abandoned.Where(probe => probe.IsCompleted)];
        _abandoned.ExceptWith(ended);
        return ended;
    }

    /// <summary>Forgets the paths that no longer exist, or whose nodes no longer look healthy.</summary>
    public void Follow(ClusterState state)
    {
        if (_followed == (state.Services, state.Nodes))
            return;
        _followed = (state.Services, state.Nodes);
        foreach (ClientPath gone in _all.Keys.Concat(Running.Keys).Where(path => !path.AllowsProbes(state)))
        {
            _all.Remove(gone);
            _unusual.Remove(gone);
            if (Running.Remove(gone, out var probe))
                _abandoned.Add(probe.Outcome);
        }

        Bypassed =
        [
            .. state.Nodes.Values.Where(node => !node.Bypassed.IsEmpty)
                .SelectMany(node => node.Bypassed.SelectMany(service => ClientPath.Probed(state, service, node.Name))),
        ];
    }
}
