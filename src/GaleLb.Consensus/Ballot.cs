using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <summary>
/// The votes of one election. DotNext would wait until every member has answered or timed out. This class decides as soon as the missing
/// votes do not matter. The vote of a member that may have lost entries (docs/decisions/0009) counts only if all members agree.
/// </summary>
/// <param name="earlier">
/// The pre-vote of this election. Members that have not answered it are probably absent, so the election does not wait for them.
/// </param>
/// <param name="campaignAt">When this replica asks the others, by <see cref="DotNextReplica.Now"/>.</param>
internal sealed class Ballot(long term, bool preVote, Membership membership, Ballot? earlier, long campaignAt)
{
    private readonly Lock _gate = new();
    private readonly HashSet<MemberId> _asked = [];
    private readonly Dictionary<MemberId, Vote> _votes = [];
    private readonly TaskCompletionSource<bool> _decided = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public enum Vote
    {
        /// <summary>The member did not answer.</summary>
        None,
        Refused,
        InDoubt,
        Granted,
    }

    public long CampaignAt => campaignAt;

    public bool IsPreVote => preVote;

    /// <summary>Completes with the result: whether this replica has won.</summary>
    public Task<bool> Decided => _decided.Task;

    /// <summary>
    /// Returns whether a request to a member belongs to this election. A second request to the same member belongs to a new one.
    /// </summary>
    public bool TryAsk(long askedTerm, bool askedPreVote, MemberId voter)
    {
        lock (_gate)
            return askedTerm == term && askedPreVote == preVote && _asked.Add(voter);
    }

    public void Count(MemberId voter, Vote vote)
    {
        lock (_gate)
        {
            _votes[voter] = vote;
            int granted = _votes.Count(v => v.Value == Vote.Granted), inDoubt = _votes.Count(v => v.Value == Vote.InDoubt);
            int missing = membership.Voters.Count(m => !_votes.ContainsKey(m) && earlier?.HasAnswered(m) != false);
            if (granted >= membership.Quorum || granted + inDoubt == membership.Voters.Length)
                _decided.TrySetResult(true);
            else if (missing == 0 || granted + inDoubt + missing < membership.Quorum)
                _decided.TrySetResult(false);
        }
    }

    /// <summary>Ends the election without a winner.</summary>
    public void Cancel() => _decided.TrySetResult(false);

    private bool HasAnswered(MemberId voter)
    {
        lock (_gate)
            return _votes.GetValueOrDefault(voter) != Vote.None;
    }
}
