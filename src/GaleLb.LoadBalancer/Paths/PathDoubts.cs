using GaleLb.Decisions.Leases;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>Finds the reasons to probe a path before its turn. Not thread-safe.</summary>
internal sealed class PathDoubts
{
    private static readonly TimeSpan SweepPause = TimeSpan.FromMinutes(1);

    /// <summary>Since when other replicas report each path as failing.</summary>
    private Dictionary<(string Service, string Node), TimeSpan> _reported = [];

    /// <summary>When this replica last began to probe the samples of all services.</summary>
    private TimeSpan? _sweptAt;
    private int _impaired;

    /// <summary>Returns the sampled paths whose last probe is older than the opposite result of another replica.</summary>
    public static IEnumerable<ClientPath> FindNeeded(PathRound round) =>
        from other in round.Others
        from service in other.Services
        from path in round.SampleOf(service.Key)
        where PathPolicy.NeedsProbe(round.Table[path], service.Value, round.Now)
        select path;

    public List<ClientPath> Find(PathRound round, IEnumerable<PathVerdict> others)
    {
        _reported = others.Where(verdict => verdict.State is not (PathState.Works or PathState.Refuted))
            .Select(verdict => (verdict.Service, verdict.Node)).Distinct()
            .ToDictionary(pair => pair, pair => _reported.GetValueOrDefault(pair, round.Now));
        // A replica that has lost one service may have lost all, and one that takes its addresses must serve all.
        IEnumerable<ServiceReach> ownLosses = round.Samples.Values.Where(Fails).Select(ReachOf);
        bool hasNewLoss = round.Others.SelectMany(other => other.Services.Values).Concat(ownLosses).Any(IsNewLoss);
        int impaired = round.Others.Count(other => other.IsImpaired);
        hasNewLoss |= impaired > _impaired;
        _impaired = impaired;
        if (hasNewLoss && !(round.Now - _sweptAt < SweepPause))
            _sweptAt = round.Now;
        IEnumerable<ClientPath> besideFailing = round.Table.Unusual.Where(path => path.Value.Run is { Fails: true })
            .SelectMany(path => OlderThan(path.Value.Run!.Value.Since, round.Beside(path.Key)));
        IEnumerable<ClientPath> reported = _reported.SelectMany(pair => OlderThan(pair.Value, PathsOf(pair.Key.Service, pair.Key.Node)));
        return
        [
            .. round.Table.Bypassed,
            .. round.Traffic.Stumbling.SelectMany(path => PathsOf(path.Service, path.Node)),
            .. round.Faults.SelectMany(fault => PathsOf(fault.Service, fault.Node)),
            .. reported,
            .. besideFailing,
            .. round.Now - _sweptAt < SweepPause ? OlderThan(_sweptAt, round.Samples.Values.SelectMany(paths => paths)) : [],
        ];

        // A path that has begun to pass does not answer yet, but it is no new loss.
        bool Fails(ClientPath[] paths) => Array.TrueForAll(paths, path => round.Table[path].Run is { Fails: true });

        ServiceReach ReachOf(ClientPath[] paths) => PathPolicy.ReachOf(Array.ConvertAll(paths, path => round.Table[path]), round.Now);

        IEnumerable<ClientPath> PathsOf(string service, string node) => ClientPath.Probed(round.State, service, node);

        IEnumerable<ClientPath> OlderThan(TimeSpan? at, IEnumerable<ClientPath> paths) =>
            paths.Where(path => !(round.Table[path].ProbedAt >= at));
    }

    private static bool IsNewLoss(ServiceReach reach) =>
        reach.Answering == 0 && reach.Span != ProbeSpan.Empty && reach.Span.Since < SweepPause;
}
