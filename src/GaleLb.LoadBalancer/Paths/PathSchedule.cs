using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>
/// Decides which paths a round probes. A firewall that limits new connections counts probes with the clients of the same source address,
/// so each node and the replica have a budget (docs/internals/findings.md). It reads no clock. Not thread-safe.
/// </summary>
internal sealed class PathSchedule
{
    /// <summary>The paths of one round: in turn, out of turn, and out of turn to one node.</summary>
    public const int InTurnMax = 64, UrgentMax = 512, UrgentPerNodeMax = 16;

    /// <summary>Of services and nodes, most of which may not belong together.</summary>
    private const int PairsMax = 20_000;

    /// <summary>A round may begin a little less than its interval after the last one.</summary>
    private static readonly TimeSpan Slack = TimeSpan.FromSeconds(0.5);

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(10) - Slack, ConfirmedPeriod = TimeSpan.FromMinutes(5);

    /// <summary>Longer than the 30 s that ufw limit remembers.</summary>
    private static readonly TimeSpan BackOffMax = TimeSpan.FromSeconds(32);
    private static readonly TimeSpan ReleasePause = TimeSpan.FromMinutes(30);

    /// <summary>When paths were last probed because of a doubt.</summary>
    private Dictionary<ClientPath, TimeSpan> _doubtedAt = [];

    /// <summary>When one of the old failures of each node was last retried, and when all of them were.</summary>
    private Dictionary<string, TimeSpan> _retriedAt = [], _releasedAt = [];

    /// <summary>For each node that has left out its turn because clients confirm it: a sampled path, and when it caught up.</summary>
    private readonly Dictionary<string, (ClientPath Path, TimeSpan? TakenAt)> _postponed = new(StringComparer.Ordinal);
    private IEnumerator<string>? _nodes;
    private TimeSpan? _begunAt;

    /// <param name="needed">Paths for which a decision about addresses or an outage waits.</param>
    /// <param name="doubted">Paths that clients, gale-node or other replicas doubt.</param>
    public List<ClientPath> Next(PathRound round, IEnumerable<ClientPath> needed, IEnumerable<ClientPath> doubted)
    {
        (ClusterState state, PathTable table, TimeSpan now) = (round.State, round.Table, round.Now);
        _doubtedAt = _doubtedAt.Where(path => now - path.Value < Period).ToDictionary();
        ILookup<bool, ClientPath> isOld = table.Unusual.Where(path => path.Value.IsTroubled)
            .OrderBy(path => (path.Value.Health != PathHealth.Suspect, path.Value.ProbedAt))
            .ToLookup(path => PauseAfter(path.Value) == BackOffMax, path => path.Key);
        HashSet<ClientPath> doubts = [.. doubted.Where(path => !table[path].IsTroubled && !_doubtedAt.ContainsKey(path))];
        Dictionary<string, int> sent = new(StringComparer.Ordinal);
        IEnumerable<ClientPath> due = isOld[false].Where(path => now - table[path].ProbedAt >= PauseAfter(table[path]) - Slack);
        IEnumerable<ClientPath> urgent = needed.Union(due).Union(doubts).Union(Retry(isOld[true], table, now));
        List<ClientPath> chosen =
        [
            .. urgent.Where(path => path.AllowsProbes(state) && !table.Running.ContainsKey(path))
                .Where(path => (sent[path.Node] = sent.GetValueOrDefault(path.Node) + 1) <= UrgentPerNodeMax).Take(UrgentMax),
        ];
        foreach (ClientPath path in chosen.Where(doubts.Contains))
            _doubtedAt[path] = now;
        return [.. chosen.Union(TakePostponed(round)).Union(InTurn(round))];
    }

    /// <summary>A failure is repeated after 2, 4, 8 and 12 s, and then after half of its age.</summary>
    private static TimeSpan PauseAfter(PathRecord path)
    {
        if (path.IsRecovering)
            return 2 * PathWatcher.Interval;
        // A failure that counts again after a refutation is a new one.
        bool isRunNewer = !path.IsFaulty || path.Run?.Since > path.Since.At;
        TimeSpan age = path.ProbedAt!.Value - (isRunNewer ? path.Run!.Value.Since : path.Since.At);
        TimeSpan least = age < 1.5 * PathWatcher.Interval ? PathWatcher.Interval : 2 * PathWatcher.Interval;
        return TimeSpan.FromTicks(Math.Clamp(age.Ticks / 2, least.Ticks, BackOffMax.Ticks));
    }

    /// <summary>
    /// Retries one old failure of each node, so that a firewall's limit of all its ports can end. When that passes, the others follow at
    /// once, but not again soon: they may be what exceeds the limit.
    /// </summary>
    private List<ClientPath> Retry(IEnumerable<ClientPath> old, PathTable table, TimeSpan now)
    {
        _retriedAt = _retriedAt.Where(node => now - node.Value < BackOffMax - Slack).ToDictionary();
        _releasedAt = _releasedAt.Where(node => now - node.Value < ReleasePause).ToDictionary();
        HashSet<string> recovering = [.. table.Unusual.Where(path => path.Value.IsRecovering).Select(path => path.Key.Node)];
        List<ClientPath> due = [];
        foreach (ClientPath path in old)
        {
            if (recovering.Contains(path.Node))
                _releasedAt.TryAdd(path.Node, now);
            bool hasWaited = now - table[path].ProbedAt >= BackOffMax - Slack;
            if (table[path].ProbedAt < _releasedAt.GetValueOrDefault(path.Node) || (hasWaited && _retriedAt.TryAdd(path.Node, now)))
                due.Add(path);
        }

        return due;
    }

    /// <summary>
    /// Gives nodes the turn that they have left out, as soon as their clients are gone. Otherwise a fault just after the last client
    /// would move no address until the next turn.
    /// </summary>
    private List<ClientPath> TakePostponed(PathRound round)
    {
        List<ClientPath> paths = [];
        foreach ((string node, (ClientPath path, TimeSpan? takenAt)) in _postponed.ToArray())
        {
            if (!path.AllowsProbes(round.State) || round.Now - takenAt >= Period)
            {
                _postponed.Remove(node);
            }
            else if (takenAt is null && paths.Count < InTurnMax && IsDue(path, round))
            {
                _postponed[node] = (path, round.Now);
                paths.Add(path);
            }
        }

        return paths;
    }

    /// <summary>Goes through the nodes, and takes the path to each that has waited longest.</summary>
    private List<ClientPath> InTurn(PathRound round)
    {
        ClusterState state = round.State;
        if (_nodes is null)
        {
            if (round.Now - _begunAt < Period)
                return [];
            (_nodes, _begunAt) = (state.Nodes.Keys.GetEnumerator(), round.Now);
        }

        List<ClientPath> paths = [];
        for (int pairs = 0; pairs < PairsMax && paths.Count < InTurnMax; pairs += 1 + state.Services.Count)
        {
            if (!_nodes.MoveNext())
            {
                _nodes = null;
                break;
            }

            if (state.FindNode(_nodes.Current) is { } node && _postponed.GetValueOrDefault(node.Name).TakenAt is null)
                paths.AddRange(TakeTurn(node, round));
        }

        return paths;
    }

    private ClientPath[] TakeTurn(NodeRecord node, PathRound round)
    {
        IEnumerable<ServiceRecord> services = round.State.Services.Values.Where(service => service.Definition.Probes);
        ClientPath[] all = [.. services.SelectMany(service => ClientPath.Probed(service, node))];
        ClientPath[] due = [.. all.Where(path => IsDue(path, round)).OrderBy(path => round.Table[path].ProbedAt).Take(1)];
        _postponed.Remove(node.Name);
        if (due.Length == 0 && Array.FindIndex(all, IsPostponed) is >= 0 and int index)
            _postponed[node.Name] = (all[index], null);
        return due;

        bool IsPostponed(ClientPath path) => CanWait(path, round) && round.SampleOf(path.Service).Contains(path);
    }

    private static bool IsDue(ClientPath path, PathRound round) =>
        !round.Table[path].IsTroubled && !round.Table.Running.ContainsKey(path) && !CanWait(path, round);

    private static bool CanWait(ClientPath path, PathRound round) =>
        round.Now - round.Table[path].ProbedAt < ConfirmedPeriod && round.IsConfirmed(path);
}
