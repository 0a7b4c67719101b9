using GaleLb.State.Services;

namespace GaleLb.Decisions.Health;

// Decides about an address of a node that the majority does not reach, and of which no forwarding replica has a wrong answer. All replicas
// share one ring, so the address is used only while its service has no node that a majority reaches.
internal sealed partial class CheckVotes
{
    /// <summary>
    /// For so long, a replica without results may be the one that reaches the node. The leadership can move to where it is heard meanwhile.
    /// </summary>
    private static readonly TimeSpan MissingResultsTime = TimeSpan.FromSeconds(30);

    /// <summary>When all replicas last had results, or the first one arrived.</summary>
    private TimeSpan? _completeAt;

    /// <summary>The changes that this count asks for, and those of the count before, each with the time from which on it is made.</summary>
    private Dictionary<(string Service, bool IsAtSecond, bool IsOut), TimeSpan>? _changes, _changesBefore;

    /// <summary>Whether a node that the votes put out of a service is out, although the service may have no better one.</summary>
    private bool IsOutDespiteNeed(CheckVote[] votes, ServiceRecord service, bool isIn, VoteCount count)
    {
        string name = service.Name;
        CheckVote[] forwarders = CheckVote.OfForwarders(votes);
        if (Array.Exists(forwarders, vote => vote.Fails(name) && !vote.IsSilent(name)))
            return true;
        if (!Array.Exists(forwarders, vote => vote.Reaches(name)))
        {
            bool lacksResults = !AreComplete(votes.Length, count) && count.Now - _completeAt < MissingResultsTime;
            bool mayBeReached = lacksResults || Array.Exists(votes, vote => !vote.Fails(name));
            return !isIn || !mayBeReached || HasBetterNode();
        }

        bool isOut = HasBetterNode();
        if (isOut != isIn)
            return isOut;
        // The results of the other nodes may be about to change for the same cause. The change waits for them.
        (string, bool, bool) change = (name, votes[0].IsAtSecond, isOut);
        TimeSpan dueAt = _changesBefore?.TryGetValue(change, out TimeSpan known) == true ? known : count.Now + SettlingTime(service);
        (_changes ??= [])[change] = dueAt;
        return count.Now >= dueAt ? isOut : !isIn;

        bool HasBetterNode() => count.MajorityNodes.Exists(service, votes[0].Address, count);
    }

    private static bool AreComplete(int votes, VoteCount count) => votes >= (2 * count.Quorum) - 1;
}
