using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <content>
/// The first election after a start, which need not wait for a long election timeout. It begins with an ordinary pre-vote, so it disturbs
/// no leader that the others hear.
/// </content>
public sealed partial class DotNextReplica
{
    /// <summary>The timeouts between two attempts: one for the random delay, and two for the answers.</summary>
    private const int FirstCampaignTimeouts = 3;

    /// <summary>The term in which this replica could first campaign, and when it tries next, by <see cref="Now"/>.</summary>
    private (Term Term, long At)? _firstCampaign;
    private volatile bool _hasSeenElection;

    /// <summary>Null if the ordinary election timeout applies.</summary>
    private TimeSpan? FirstElectionTimeout => _hasSeenElection || Volatile.Read(ref _heardAt) >= 0 ? null : _options.FirstElectionTimeout;

    /// <summary>Called by the periodic work, which campaigns if the result is true.</summary>
    private bool IsFirstCampaignDue()
    {
        if (FirstElectionTimeout is not { } timeout || !MayCampaign || !_inForce.IsVoter(Self))
            return false;
        (Term term, long at) = _firstCampaign ??= (Term, Now + (long)timeout.TotalMilliseconds);
        _hasSeenElection = Term != term || _cluster.IsElected;
        if (_hasSeenElection || Now < at)
            return false;
        _firstCampaign = (term, Now + (FirstCampaignTimeouts * (long)timeout.TotalMilliseconds));
        return true;
    }
}
