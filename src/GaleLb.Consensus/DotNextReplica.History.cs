using System.Collections.Concurrent;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <content>
/// Disks that went back in time, as after a restore from an image. Raft then no longer ensures that a leader has all committed entries
/// (docs/internals/consensus.md, "Restored disks").
/// </content>
public sealed partial class DotNextReplica
{
    /// <summary>How long a silent member keeps its turn to be repaired, in milliseconds.</summary>
    private const long RepairTime = 30_000;

    private const long Never = long.MinValue / 2;

    /// <summary>The last introduction from each address.</summary>
    private readonly ConcurrentDictionary<string, PeerIntroduction> _introduced = new(StringComparer.Ordinal);

    /// <summary>As the leader: the member that is being repaired, and until when that holds others back, by <see cref="Now"/>.</summary>
    private (MemberId Member, long Until) _repair;
    private long _awaitsLogsUntil, _orderedAt = Never, _disputedAt = Never;
    private volatile bool _isContradicted;

    internal SenderState OwnState =>
        new(_log.Committed, Loss != LogLoss.None, _log.DiskFull) { Applied = _applier.Applied, HasFailingCalls = HasFailingCalls };

    /// <summary>Whether the cluster of a single voter may have members that its log lacks.</summary>
    private bool MayHaveGrown => IsFresh(Volatile.Read(ref _heardAt)) || AwaitsNewerLogThan(Status.End);

    private LogHistory History
    {
        get
        {
            if (_isContradicted)
                return IsFresh(Volatile.Read(ref _orderedAt)) ? LogHistory.MustBeSetAside : LogHistory.Contradicted;
            return Now - Volatile.Read(ref _disputedAt) < ElectionTimeMax.TotalMilliseconds ? LogHistory.Disputed : LogHistory.Common;
        }
    }

    public bool Lacks(LogMark entry) => _log.Lacks(entry);

    /// <summary>Whether this replica has just started, and a better candidate than one with this log may still appear.</summary>
    internal bool AwaitsNewerLogThan(LogEnd candidate)
    {
        if (Now >= Volatile.Read(ref _awaitsLogsUntil) || candidate.Index == LogIndex.Zero)
            return false;
        PeerIntroduction?[] voters = [.. OtherVoters(Membership).Select(address => _introduced.GetValueOrDefault(address))];
        // A voter that has kept running has today's log, so the silent ones do not matter.
        bool mayBeOld = voters.Contains(null) && !voters.Any(voter => voter is { HasHadLeader: true });
        return mayBeOld || voters.Any(voter => voter?.End.IsNewerThan(candidate) == true);
    }

    /// <summary>The log of a single voter may be an image from before the other replicas of its file were added.</summary>
    private IEnumerable<string> OtherVoters(Membership members) => IsOnlyVoterOf(members)
        ? _options.Addresses.Where(address => members.Find(address) is null)
        : members.Members.Where(member => member is { Role: MemberRole.Voter, Vacant: false } && member.Id != Self)
            .Select(member => member.Address);

    private bool IsOnlyVoterOf(Membership members) => members.Voters is [var only] && only == Self;

    /// <summary>Whether a granted vote counts. A replica must not lead members that would have to give up committed entries.</summary>
    internal bool Counts(VoteResponse granted)
    {
        if (!HasOtherHistory(granted))
            return true;
        Volatile.Write(ref _disputedAt, Now);
        return false;
    }

    /// <summary>
    /// Returns whether a member's answer counts for this leader. If it has another history, tells it so, and orders its repair as soon as
    /// the others confirm this leader and no other member is being repaired.
    /// </summary>
    internal bool Counts(Message answer, Term leading)
    {
        if (answer.Term != leading || answer.Sender is not { } sender)
            return true;
        // The term changes before another leader changes the log.
        bool contradicts = HasOtherHistory(answer) && Term == leading;
        bool hasTurn = TakeRepairTurn(answer.From, isNeeded: contradicts || sender.IsIncomplete);
        if (!contradicts)
            return true;
        bool isConfirmed = _cluster.IsLeading && SinceConfirmed(leading) < LeaderTimeout;
        Calls.Notify(new Contradiction(Self, answer.From, leading, sender.Committed, SetAside: hasTurn && isConfirmed));
        return false;
    }

    private bool HasOtherHistory(Message message) => message.Sender is { } sender && _log.Lacks(sender.Committed);

    private bool TakeRepairTurn(MemberId member, bool isNeeded)
    {
        lock (_gate)
        {
            if (_repair.Member != member && Now < _repair.Until)
                return false;
            _repair = isNeeded ? (member, Now + RepairTime) : default;
            return true;
        }
    }

    private void Take(Contradiction verdict)
    {
        // A late message may be about the log that an earlier process has set aside.
        if (verdict.Term != Term || !IsFromLeader(verdict) || !_log.Has(verdict.Committed))
            return;
        if (verdict.SetAside && _introduced.Values.Any(peer => peer.Id == verdict.From && peer.IsOfSameCluster))
            Volatile.Write(ref _orderedAt, Now);
        _isContradicted = true;
    }

    /// <summary>DotNext names no leader that this log does not have as a member, so this compares with the last request.</summary>
    private bool IsFromLeader(Message message)
    {
        lock (_gate)
            return _heardLeader == (message.Term, message.From);
    }

    /// <summary>Returns whether a request must be rejected for a difference that DotNext would not see, or would overwrite.</summary>
    private bool IsOfOtherHistory(AppendRequest request)
    {
        // In this order: a later leader can replace entries and commit them meanwhile.
        LogIndex committed = _log.Committed.Index;
        if (_log.FindDifference(request.Previous, request.Entries) is not { } difference || request.Term < Term)
            return false;
        if (difference > committed)
            return difference == request.PreviousIndex && _log.TermOf(difference) == request.PreviousTerm;
        _isContradicted = true;
        return true;
    }

    /// <summary>Called when a leader, which may be this replica, has this log up to an index.</summary>
    private void LeaderHas(LogIndex last)
    {
        Volatile.Write(ref _awaitsLogsUntil, 0);
        Volatile.Write(ref _disputedAt, Never);
        if (_isContradicted && last >= _log.Committed.Index)
            _isContradicted = false;
    }

    private void Answer(CalledMessage call, Message answer) => Calls.Answer(call, answer with { Sender = OwnState });
}
