using System.Collections.Immutable;
using GaleLb.State.Log;

namespace GaleLb.Decisions.Leases;

/// <summary>
/// Adds each <see cref="ReachComparison"/> to the fitness of the replicas, until their own reports have caught up. Not thread-safe.
/// </summary>
internal sealed class NodeLosses
{
    /// <summary>A replica that has lost its nodes needs up to <see cref="ProbeSpan.ReportDelay"/> to report that none answers.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(5);

    /// <summary>
    /// For so long after a loss, a replica counts in no comparison. So a link that comes and goes moves an address no more often than the
    /// periodic probes would.
    /// </summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(15);

    private readonly Dictionary<MemberId, TimeSpan> _lostAt = [];
    private readonly SortedDictionary<MemberId, Result> _results = [];

    /// <summary>Returns whether the comparison counts.</summary>
    public bool Add(MemberId holder, ReachComparison comparison, TimeSpan now)
    {
        MemberId[] better = [.. comparison.FindBetter().Where(other => other != holder && !IsPaused(other, now))];
        if (better.Length == 0 || IsPaused(holder, now))
            return false;
        _lostAt[holder] = now;
        _results[holder] = new Result(comparison.Services, isLoss: true, now);
        foreach (MemberId other in better)
            _results[other] = new Result(comparison.Reached[other], isLoss: false, now);
        return true;
    }

    public void Expire(TimeSpan now)
    {
        if (_results.Count == 0)
            return;
        foreach (MemberId member in _results.Keys.Where(member => now > _results[member].At + Lifetime).ToArray())
            _results.Remove(member);
    }

    public void Clear()
    {
        _lostAt.Clear();
        _results.Clear();
    }

    /// <summary>Whether a replica has just reached the nodes that another one has lost.</summary>
    public bool HasReached(MemberId member) => _results.GetValueOrDefault(member) is { IsLoss: false };

    public ReplicaFitness AddTo(MemberId member, ReplicaFitness reported) =>
        _results.TryGetValue(member, out Result? result) ? reported with { Services = result.AddTo(reported.Services) } : reported;

    private bool IsPaused(MemberId member, TimeSpan now) => _lostAt.TryGetValue(member, out TimeSpan at) && now < at + Pause;

    private sealed class Result(ImmutableArray<string> services, bool isLoss, TimeSpan at)
    {
        /// <summary>The leader asks several times for each address.</summary>
        private (object Reported, ImmutableSortedDictionary<string, ServiceReach> Compared)? _last;

        public bool IsLoss => isLoss;

        public TimeSpan At => at;

        public ImmutableSortedDictionary<string, ServiceReach> AddTo(ImmutableSortedDictionary<string, ServiceReach> reported)
        {
            if (_last is { } last && ReferenceEquals(last.Reported, reported))
                return last.Compared;
            ImmutableSortedDictionary<string, ServiceReach> compared =
                reported.SetItems(services.Where(reported.ContainsKey).Select(name => KeyValuePair.Create(name, Change(reported[name]))));
            _last = (reported, compared);
            return compared;
        }

        /// <summary>A pass hides no fault that the replica reports. The times of earlier passes say nothing about a loss.</summary>
        private ServiceReach Change(ServiceReach reach)
        {
            if (!isLoss)
                return reach with { IsCompared = true };
            return reach with { IsCompared = true, Answering = 0, IsUnreached = true, Span = reach.IsLost ? reach.Span : ProbeSpan.Empty };
        }
    }
}
