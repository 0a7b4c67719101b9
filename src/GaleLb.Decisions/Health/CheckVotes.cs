using System.Collections.Immutable;
using System.Numerics;
using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Health;

/// <summary>
/// Combines the replicas' checks of a static node. Each replica sends its results as a heartbeat of the node. A service fails if it does
/// for a majority of those that forward packets, so that one replica with a broken link removes nobody. Both addresses of a node follow the
/// same rules.
/// </summary>
/// <remarks>
/// <see cref="Combine"/> leaves the votes in one of these states:
/// <list type="bullet">
/// <item>Undecided: fewer replicas than the quorum have recent results. There is no combined heartbeat and no difference.</item>
/// <item>Cached (<see cref="_healthy"/> is set): all recent results pass, and there is no difference. The combined heartbeat is reused
/// until a result, the voters, the quorum, the checks or the second address change.</item>
/// <item>Counted: each call counts the votes again, and notes the replicas that differ from the outcome.</item>
/// </list>
/// Each replica has one result, which an older one never replaces. A difference keeps its time for as long as each count finds it again.
/// </remarks>
internal sealed partial class CheckVotes
{
    private const long SettlingMsMin = 2_000;

    private readonly SortedList<string, (Heartbeat Result, TimeSpan At)> _latest = new(StringComparer.Ordinal);
    private TimeSpan _order;

    /// <summary>The checks for which a quorum has results, and when this leader first counted them.</summary>
    private (ulong ChecksIndex, TimeSpan At)? _firstCount;

    /// <summary>The last combined result, if the node is healthy for all and no result has changed since, and what it depends on.</summary>
    private (Heartbeat Combined, (ulong ChecksIndex, int Quorum, NodePlace? Second, ulong Voters) Basis)? _healthy;

    /// <summary>The results that differ from the combined one, each with the time from which on that is a disagreement.</summary>
    private List<(CheckDisagreement Difference, TimeSpan LastingAt)> _differences = [];

    /// <summary>Whether the result of a replica differs from the combined one, however briefly.</summary>
    public bool HasDifferences => _differences.Count > 0;

    public IEnumerable<CheckDisagreement> Disagreements(TimeSpan now) =>
        _differences.Where(known => now >= known.LastingAt).Select(known => known.Difference);

    /// <summary>Records the results of the replica <paramref name="via"/>.</summary>
    /// <returns>The time to use for the combined heartbeat, which never goes back.</returns>
    public TimeSpan Take(string via, Heartbeat result, TimeSpan at, TimeSpan order)
    {
        if (!_latest.TryGetValue(via, out (Heartbeat Result, TimeSpan At) known) || known.At <= at)
            _latest[via] = (result, at);
        if (!ReferenceEquals(known.Result, result))
            _healthy = null;
        return _order = order > _order ? order : _order;
    }

    /// <summary>Returns the votes about one address of the node that have arrived since a time.</summary>
    public CheckVote[] Recent(NodeRecord node, bool isAtSecond, TimeSpan since) =>
    [
        .. from vote in _latest
           where vote.Value.At >= since && (!isAtSecond || node.SecondPlace!.Address.Equals(vote.Value.Result.Second?.Address))
           select new CheckVote(vote.Key, vote.Value.Result, isAtSecond),
    ];

    /// <summary>Returns the heartbeat of the whole cluster; null if fewer replicas than the quorum have results that decide.</summary>
    public Heartbeat? Combine(NodeRecord node, VoteCount count)
    {
        (ClusterState state, ulong checksIndex, int quorum, TimeSpan since, TimeSpan now, _) = count;
        ulong present = VotersSince(since);
        if (_completeAt is null || AreComplete(BitOperations.PopCount(present), count))
            _completeAt = now;
        (ulong, int, NodePlace?, ulong) basis = (checksIndex, quorum, node.SecondPlace, present);
        if (_healthy is { } healthy && healthy.Basis == basis)
            return healthy.Combined;
        _healthy = null;
        (_changesBefore, _changes) = (_changes, null);
        CheckVote[] votes = Recent(node, isAtSecond: false, since);
        List<(CheckDisagreement Difference, TimeSpan LastingAt)> before = _differences;
        if (HasDifferences)
            _differences = [];
        if (votes.Length < quorum)
            return null;
        ulong countedIndex = Math.Min(checksIndex, votes.Select(v => v.ChecksIndex).OrderDescending().ElementAt(Math.Max(1, quorum) - 1));
        if (_firstCount?.ChecksIndex != countedIndex)
            _firstCount = (countedIndex, now);
        Heartbeat combined = new(node.Name, votes[0].Result.Description, ServingStatus.Serving, [], "")
        {
            IsCombined = true,
            PassedTrials = PassedTrialsOf(votes),
            Logins = CombineLogins(votes, state),
            Second = node.SecondPlace is null ? null : CombineSecond(node, count),
            ChecksIndex = countedIndex,
        };
        if (combined.ChecksIndex == checksIndex && votes.All(vote => vote.Result.NotServing.IsEmpty))
        {
            if (votes.All(vote => vote.Result is { Logins.IsEmpty: true, Second: null or { NotServing.IsEmpty: true } }))
                _healthy = (combined, basis);
            return combined;
        }

        ServiceRecord[] services = [.. state.ServicesOf(node).Where(service => service.Checked.CheckIn(state.StateVersion) is not null)];
        List<string> notServing = [], draining = [];
        bool hasAnswered = false, isAwaited = false;
        _differences = [];
        foreach (ServiceRecord service in services)
        {
            string name = service.Name;
            CheckVote[] current = Array.FindAll(votes, vote => vote.ChecksIndex >= service.CheckChange.Value);
            if (countedIndex < service.CheckChange.Value || AwaitsFirstResults(current, service, IsIn(node, name), count))
            {
                // Too few replicas have results of its present check, so nothing changes.
                isAwaited = true;
                if (service.Pending is not null && combined.ChecksIndex >= service.CheckChange.Value)
                    combined = combined with { ChecksIndex = service.CheckChange.Value - 1 };
                if (!IsIn(node, name))
                    notServing.Add(name);
                if (node.DrainRequests.Contains(name))
                    draining.Add(name);
                continue;
            }

            bool isOut = IsOut(current, service, IsIn(node, name), count);
            NoteDifferences(current, node, service, isOut, before, now);
            if (!isOut)
                continue;
            notServing.Add(name);
            CheckVote[] voters = CheckVote.Voters(current, name);
            Heartbeat[] failures = [.. voters.Where(vote => vote.Fails(name)).Select(vote => vote.Result)];
            hasAnswered |= 2 * failures.Count(result => !result.Silent.Contains(name)) > voters.Length;
            // Most of those who do not see it serving must see that it asks for a drain.
            if (2 * failures.Count(result => result.Draining.Contains(name)) >= failures.Length)
                draining.Add(name);
        }

        if (notServing.Count == 0)
            return combined;
        IEnumerable<CheckVote> failingVotes = votes.OrderBy(vote => vote.Result.ForwardsNothing).Where(vote => notServing.Any(vote.Fails));
        string detail = failingVotes.Select(vote => vote.Result.Detail).FirstOrDefault("");
        bool failsAll = notServing.Count - draining.Count == services.Length;
        // A missing result is no failure, and no reason to route a node either.
        if (failsAll && isAwaited && node.Phase == NodePhase.Probing)
            return null;
        if (failsAll && !StaysRoutable(node, services, isAwaited, hasAnswered))
        {
            return combined with
            {
                Status = ServingStatus.NotServing,
                Silent = hasAnswered ? [] : [.. notServing],
                Detail = detail,
                MayBeOtherRole = failingVotes.Select(vote => vote.Result.MayBeOtherRole).Max(),
                HasWrongAnswer = failingVotes.Select(vote => vote.Result.HasWrongAnswer).Max(),
            };
        }

        return combined with { NotServing = [.. notServing], Draining = [.. draining], Detail = detail };
    }

    /// <summary>Returns a bit for each replica whose result counts.</summary>
    private ulong VotersSince(TimeSpan since)
    {
        ulong voters = 0;
        for (int i = 0; i < _latest.Count; i++)
            voters |= _latest.GetValueAtIndex(i).At >= since ? 1UL << i : 0;
        return voters;
    }

    private static ImmutableArray<LoginResult> CombineLogins(CheckVote[] votes, ClusterState state)
    {
        if (Array.TrueForAll(votes, vote => vote.Result.Logins.IsEmpty))
            return [];
        List<LoginResult> logins = [];
        foreach (string name in votes.SelectMany(vote => vote.Result.Logins).Select(login => login.Service).Distinct())
        {
            if (state.FindService(name) is not { } service)
                continue;
            CheckVote[] current = Array.FindAll(votes, vote => vote.ChecksIndex >= service.CheckChange.Value);
            if (LoginVotes.Combine(name, [.. CheckVote.Voters(current, name).Select(vote => vote.Result)]) is { } combined)
                logins.Add(combined);
        }

        return [.. logins];
    }

    /// <summary>Combines the results at the node's second address. Returns null while too few replicas know the address.</summary>
    private SecondReport? CombineSecond(NodeRecord node, VoteCount count)
    {
        CheckVote[] votes = Recent(node, isAtSecond: true, count.Since);
        if (votes.Length < count.Quorum)
            return null;
        ImmutableArray<string> doubted = NodeDescription.Canonical([.. votes.SelectMany(vote => vote.NotServing)]);
        return new SecondReport(node.SecondPlace!.Address, [.. doubted.Where(Fails)]);

        // A replica may still report a service that was removed or has lost its check.
        bool Fails(string name) => count.State.FindService(name) is { } service
            && service.Forwarded.CheckIn(count.State.StateVersion) is not null
            && FailsThere(service, isIn: !node.SecondNotServing.Contains(name));

        bool FailsThere(ServiceRecord service, bool isIn) =>
            AwaitsFirstResults(votes, service, isIn, count) ? !isIn : IsOut(votes, service, isIn, count);
    }

    /// <summary>
    /// Returns the services whose held change passes its trial on at least half of the voters, which is enough for another attempt.
    /// </summary>
    private static ImmutableArray<string> PassedTrialsOf(CheckVote[] votes)
    {
        if (Array.TrueForAll(votes, vote => vote.Result.PassedTrials is not { IsEmpty: false }))
            return [];
        CheckVote[] voters = CheckVote.OfForwarders(votes);
        List<string> passed = [];
        foreach ((string service, int passes) in voters.SelectMany(vote => vote.Result.PassedTrials ?? []).CountBy(name => name))
        {
            if (2 * passes >= voters.Length)
                passed.Add(service);
        }

        return [.. passed];
    }

    /// <summary>Whether a node stays routable although it passes the check of none of its services.</summary>
    private static bool StaysRoutable(NodeRecord node, ServiceRecord[] services, bool isAwaited, bool hasAnswered)
    {
        if (node.Phase != NodePhase.Routable)
            return false;
        return isAwaited || (hasAnswered && IsSpare(node, services));
    }

    /// <summary>
    /// Whether all services of a node list it by name, and none relies on it. The server of such a service starts and stops when the list
    /// changes, a little earlier or later. That is no failure of the machine, which may still have connections of other lists.
    /// </summary>
    private static bool IsSpare(NodeRecord node, ServiceRecord[] services) => node.InRing && services.All(
        service => service.Definition.ListsByName(node.Name) && !service.HasAsRegular(node) && !service.HasAsBackup(node));

    /// <summary>Whether a minority would decide a failure, only because the first results of other replicas have yet to arrive.</summary>
    /// <remarks>One failed check is a first result, but a pass needs rise of them. So failures tend to arrive first.</remarks>
    private bool AwaitsFirstResults(CheckVote[] votes, ServiceRecord service, bool isIn, VoteCount count)
    {
        TimeSpan? waited = count.Now - _firstCount?.At;
        if (AreComplete(votes.Length, count) || waited >= SettlingTime(service) || waited >= MissingResultsTime)
            return false;
        return votes.Count(vote => vote.Fails(service.Name)) < count.Quorum && IsOutvoted(votes, service.Name, isIn);
    }

    /// <summary>Whether the votes put or keep an address of the node out of a service.</summary>
    /// <param name="isIn">Whether the service uses the address now.</param>
    private bool IsOut(CheckVote[] votes, ServiceRecord service, bool isIn, VoteCount count) =>
        IsOutvoted(votes, service.Name, isIn) && IsOutDespiteNeed(votes, service, isIn, count);

    private static bool IsOutvoted(CheckVote[] votes, string service, bool isIn)
    {
        CheckVote[] voters = CheckVote.Voters(votes, service);
        int failures = voters.Count(vote => vote.Fails(service));
        if (2 * failures != voters.Length)
            return 2 * failures > voters.Length;
        // A tie changes nothing, except that a node returns if most of all replicas find it healthy. Otherwise a firewall that rejects one
        // of two balancers would keep all nodes out.
        return !isIn && 2 * votes.Count(vote => !vote.Fails(service)) <= votes.Length;
    }

    /// <summary>The time in which one cause changes the results of all replicas and nodes. The replicas take turns.</summary>
    private static TimeSpan SettlingTime(ServiceRecord service)
    {
        ServiceCheck check = service.Checked.EffectiveCheck ?? service.Forwarded.EffectiveCheck ?? ServiceCheck.DefaultUdp;
        return TimeSpan.FromMilliseconds(Math.Max(SettlingMsMin, (2 * check.IntervalMs) + check.TimeoutMs));
    }

    private static bool IsIn(NodeRecord node, string service) => node.Phase == NodePhase.Routable && node.Passes(service);

    /// <summary>Records the replicas whose result for a service differs from the outcome.</summary>
    private void NoteDifferences(
        CheckVote[] votes, NodeRecord node, ServiceRecord service, bool isOut,
        List<(CheckDisagreement Difference, TimeSpan LastingAt)> before, TimeSpan now)
    {
        TimeSpan lastingAt = now + SettlingTime(service);
        foreach (CheckVote vote in votes.Where(vote => vote.Fails(service.Name) != isOut))
        {
            CheckVote failing = isOut ? votes.First(other => other.Fails(service.Name)) : vote;
            CheckDisagreement difference = new(vote.Replica, service.Name, node.Name, Fails: !isOut, failing.Result.Detail);
            int known = before.FindIndex(earlier => earlier.Difference with { Detail = difference.Detail } == difference);
            _differences.Add((difference, known >= 0 ? before[known].LastingAt : lastingAt));
        }
    }
}
