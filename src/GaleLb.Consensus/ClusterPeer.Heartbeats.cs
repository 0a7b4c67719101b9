using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <content>
/// Heartbeats to one member, and what its answers confirm. A heartbeat names only an entry that the member has on disk already, so that
/// its answer does not wait for the disk, and it leaves also while entries are under way.
/// </content>
internal sealed partial class ClusterPeer
{
    /// <summary>Guards <see cref="_unanswered"/> and changes of <see cref="_confirmed"/>.</summary>
    private readonly Lock _gate = new();

    /// <summary>The heartbeats whose answers may still come, oldest first.</summary>
    private readonly Queue<Heartbeat> _unanswered = [];
    private Confirmation? _confirmed;

    /// <summary>The last heartbeat of <see cref="SendHeartbeat"/>.</summary>
    private Heartbeat? _heartbeat;

    /// <summary>The newest requests that the member has accepted in a leadership; null if there are none.</summary>
    public Confirmation? ConfirmationOf(Term leading) =>
        Volatile.Read(ref _confirmed) is { } newest && newest.Term == leading ? newest : null;

    /// <summary>
    /// Sends a heartbeat. Returns false if the member lacks entries or has not accepted the last heartbeat: then it needs a round of
    /// DotNext too.
    /// </summary>
    /// <param name="isRegular">If not, only a member that has the whole log and does not know what is committed gets a heartbeat.</param>
    /// <remarks>Called by one thread at a time.</remarks>
    public bool SendHeartbeat(Term leading, LogIndex commit, bool isRegular)
    {
        bool isComplete = !_silent && _matchTerm == leading && Match == _replica.Log.LastIndex;
        bool isEnough = isComplete && _heartbeat is not { IsAccepted: false };
        if (isRegular || (isComplete && _heartbeat?.Commit != commit))
            _heartbeat = TrySend(leading, commit) ?? _heartbeat;
        return isEnough;
    }

    /// <summary>Sends a heartbeat for a read. Thread-safe.</summary>
    public void AskForConfirmation(Term leading, LogIndex commit)
    {
        // An absent member gets only the regular ones, because the transport keeps messages until it returns.
        if (_replica.IsFresh(AnsweredAt))
            TrySend(leading, commit);
    }

    /// <summary>The answer continues no task, so that it wakes no other thread.</summary>
    private Heartbeat? TrySend(Term leading, LogIndex commit)
    {
        // Only a round of DotNext proves that this replica leads in a term: the log takes a later term before the leadership ends.
        if (_matchTerm != leading || Member.Vacant)
            return null;
        ForgetEnded();
        (LogIndex previous, Term previousTerm, uint digest) = _replica.Log.MarkAt(Match).GetValueOrDefault();
        // As in ReplicateAsync, compare the term after reading the log.
        if (_replica.Term != leading)
            return null;
        Heartbeat heartbeat = new(Leaving(leading), commit);
        heartbeat.Call = _replica.Calls.Ask(
            new AppendRequest(_replica.Self, Member.Id, leading, previous, previousTerm, [], commit, digest), answer =>
            {
                if (!Counts(answer, leading) || answer is not AppendResponse { Accepted: true })
                    return;
                AnsweredAt = _replica.Now;
                heartbeat.IsAccepted = true;
                Accepted(heartbeat.Sent);
            });
        lock (_gate)
            _unanswered.Enqueue(heartbeat);
        return heartbeat;
    }

    /// <summary>Notes the state of the member. A member with another history confirms nothing, as if it were absent.</summary>
    private bool Counts(Message answer, Term leading)
    {
        Note(answer);
        return _replica.Counts(answer, leading);
    }

    private void Note(Message answer)
    {
        Reported = answer.Sender.GetValueOrDefault();
        Applied.Record(Reported.Applied, _replica.Log.Committed.Index, _replica.Now);
    }

    /// <summary>Stops waiting for answers that have come or are overdue.</summary>
    private void ForgetEnded()
    {
        lock (_gate)
        {
            while (_unanswered.TryPeek(out Heartbeat? oldest) && HasEnded(oldest))
                _replica.Calls.Forget(_unanswered.Dequeue().Call);
        }

        bool HasEnded(Heartbeat heartbeat) => heartbeat.IsAccepted || IsRemoved || !_replica.IsFresh(heartbeat.Sent.At);
    }

    /// <summary>Returns what the member confirms if it accepts the request that leaves next.</summary>
    private Confirmation Leaving(Term leading) => new(leading, _replica.Now, _replica.ReadRound);

    /// <summary>Answers can overtake each other, so this keeps the newest values.</summary>
    private void Accepted(Confirmation sent)
    {
        lock (_gate)
        {
            if (_confirmed is not { } known || sent.Supersedes(known))
                Volatile.Write(ref _confirmed, sent);
        }

        _replica.CountConfirmations();
    }

    /// <summary>A request of a leader.</summary>
    /// <param name="At">When it left, or earlier, by <see cref="DotNextReplica.Now"/>.</param>
    /// <param name="ReadRound">See <see cref="ReadRounds.Current"/>.</param>
    public sealed record Confirmation(Term Term, long At, long ReadRound)
    {
        public bool IsBefore(Confirmation other) => ReadRound < other.ReadRound || (ReadRound == other.ReadRound && At < other.At);

        public bool Supersedes(Confirmation other) => other.Term < Term || (other.Term == Term && !IsBefore(other));
    }

    private sealed class Heartbeat(Confirmation sent, LogIndex commit)
    {
        private volatile bool _isAccepted;

        public Confirmation Sent => sent;

        public LogIndex Commit => commit;

        /// <summary>The number of the request.</summary>
        public ulong Call { get; set; }

        public bool IsAccepted { get => _isAccepted; set => _isAccepted = value; }
    }
}
