using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>
/// Checks the promise of the engine that leases rest on: if a leader counts as confirmed at some moment, every quorum of a later term has a
/// member that reports an earlier leader at that moment or later. A wrong time shows here even if no address happens to get two holders.
/// Not thread-safe.
/// </summary>
internal sealed class ConfirmationOracle
{
    private readonly Dictionary<Term, TimeSpan> _confirmed = [];
    private readonly Dictionary<(Term Term, MemberId Member), TimeSpan> _reported = [];
    private readonly Dictionary<Term, Membership> _members = [];

    public IEnumerable<string> Violations
    {
        get
        {
            foreach ((Term later, Membership members) in _members)
            {
                TimeSpan[] times =
                    [.. _reported.Where(r => r.Key.Term == later && members.IsVoter(r.Key.Member)).Select(r => r.Value).Order()];
                foreach ((Term earlier, TimeSpan at) in _confirmed)
                {
                    if (earlier < later && times.Length >= members.Quorum && at - times[members.Quorum - 1] is { Ticks: > 0 } excess)
                    {
                        yield return $"confirmed leader: the leader of term {earlier} counted as confirmed {excess.TotalMilliseconds:F1} "
                            + $"ms longer than a quorum of term {later} reports";
                    }
                }
            }
        }
    }

    /// <summary>The leader of a term may grant leases that count from this moment.</summary>
    public void Confirmed(Term term, TimeSpan at) =>
        _confirmed[term] = _confirmed.TryGetValue(term, out TimeSpan before) && before > at ? before : at;

    /// <summary>A member reports when it last confirmed a leader before this term.</summary>
    /// <param name="members">Of the leader of the term; null from others. Quorums are counted among the first ones that it has.</param>
    public void Reported(Term term, MemberId member, TimeSpan at, Membership? members)
    {
        if (members is not null)
            _members.TryAdd(term, members);
        _reported[(term, member)] = _reported.TryGetValue((term, member), out TimeSpan before) && before < at ? before : at;
    }
}
