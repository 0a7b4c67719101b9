using DotNext.Net.Cluster.Consensus.Raft;
using GaleLb.Consensus.Log;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <content>Handles requests from other members.</content>
public sealed partial class DotNextReplica
{
    /// <summary>The snapshot that is being received.</summary>
    private SnapshotAssembly? _assembly;

    /// <summary>The snapshot that is being installed.</summary>
    private (SnapshotMetadata Metadata, Task Done)? _installing;

    /// <summary>The last entry on disk that this log has in common with the leader of a term.</summary>
    private (Term Term, LogIndex Index) _matched;

    /// <summary>When a leader was last heard, by <see cref="Now"/>.</summary>
    private long _heardAt = Never;

    /// <summary>The sender of the last request whose term DotNext has accepted.</summary>
    private (Term Term, MemberId Id) _heardLeader;

    /// <summary>When this replica last confirmed leaders.</summary>
    private LeaderContacts _contacts;

    public TimeSpan? SinceLeaderBefore(Term term)
    {
        // A leader that reads under a lease grants addresses for longer than members have confirmed it.
        if (_options.LeaseReads)
            return null;
        lock (_gate)
            return (_contacts with { Term = Term }).Before(term) is { } at ? _time.GetElapsedTime(_started) - at : null;
    }

    public bool Receive(Message message)
    {
        // Other members may call before this replica has started.
        if (_calls is not { } calls || message is not CalledMessage call || call.To != Self)
            return false;
        if (call.IsAnswer)
            calls.Answered(call);
        else if (call.Body is TimeoutNow request)
            _ = SucceedAsync(request);
        else if (call.Body is Contradiction verdict)
            Take(verdict);
        // DotNext ends a campaign when it hears a leader, also the one that has asked for this campaign.
        else if (call.Body is not AppendRequest append || (!IsSuccessorIn(append.Term, preVote: true) && !TryAnswerAtOnce(call, append)))
            _ = ServeAsync(call);
        return true;
    }

    private async Task ServeAsync(CalledMessage call)
    {
        try
        {
            long begunAt = Now;
            CancellationToken timeout = _timeout.Token;
            Message answer = call.Body switch
            {
                VoteRequest request => await VoteAsync(request, timeout),
                AppendRequest request => await AppendAsync(request, timeout),
                SnapshotChunk chunk => await TakeAsync(chunk, timeout),
                ReadIndexRequest request => await ConfirmAsync(request, timeout),
                _ => throw new InvalidDataException($"{call.Body.GetType().Name} is no request."),
            };
            // A member that forgot a term could accept an earlier leader, and lose what it has acknowledged to the later one.
            await _log.HardStateDurableAsync().WaitAsync(timeout);
            if (call.Body is AppendRequest { Entries.IsEmpty: true } heartbeat && answer is AppendResponse { Accepted: true } accepted)
                Interlocked.CompareExchange(ref _repeated, new RepeatedHeartbeat(heartbeat, accepted, begunAt), null);
            Answer(call, answer);
        }
        catch (Exception e) when (IsTransient(e))
        {
            // Without an answer, the caller treats this replica as unavailable.
        }
        catch (Exception e)
        {
            _observer.Noted($"A request from member {call.From} failed: {e.Message}");
        }
    }

    private async Task<VoteResponse> VoteAsync(VoteRequest request, CancellationToken token)
    {
        bool inDoubt = Loss == LogLoss.Possible;
        // After a restart, this replica does not know whether a leader relies on its promise not to vote.
        bool isBound = _options.LeaseReads && !request.Transfer && Now < _options.ElectionTimeoutMin.TotalMilliseconds;
        // DotNext has not seen the answers to this leader's heartbeats. They may come from afar, so they count for the whole timeout.
        if (SinceConfirmed(Term) - Earliness is { } ago)
            _cluster.Confirmed(ago > TimeSpan.Zero ? ago : TimeSpan.Zero);
        if (IsAskedByLeader(request))
            _cluster.ForgetLeader();
        // If this replica succeeded its leader in an earlier term, that voter would end the leadership at once.
        if (request.PreVote && _inForce.IsVoter(request.From))
            Heard(request.Term);
        bool waits = request is { PreVote: true, Transfer: false } && AwaitsNewerLogThan(new LogEnd(request.LastIndex, request.LastTerm));
        if (Loss == LogLoss.Certain || isBound || waits)
            return new VoteResponse(Self, request.From, Term, request.PreVote, Granted: false);
        (LogIndex lastIndex, Term lastTerm) = _log.LastEntry;
        LogEnd own = new(lastIndex, lastTerm);
        if (request.PreVote)
        {
            // A candidate with an earlier term takes a later one before it campaigns (Heard). If it were refused, a member with a shorter
            // log and a later term could block the others forever.
            Result<PreVoteResult> asked = await _cluster.PreVotedAsync(
                request with { Term = request.Term > Term ? request.Term : Term }, own, token);
            return new VoteResponse(
                Self, request.From, new Term((ulong)asked.Term), PreVote: true, asked.Value == PreVoteResult.Accepted, inDoubt);
        }

        Result<bool> voted = await _cluster.VotedAsync(request, own, token);
        if (voted.Value || Term > Volatile.Read(ref _repeated)?.Request.Term)
            EndRepetition(mayCampaign: false);
        // DotNext compares the time before it waits for its lock, so this replica may have confirmed a leader since. The vote is then lost.
        bool isPromised = _options.LeaseReads && !request.Transfer
            && Now - Volatile.Read(ref _heardAt) < _options.ElectionTimeoutMin.TotalMilliseconds;
        bool granted = voted.Value && !isPromised;
        return new VoteResponse(Self, request.From, granted ? request.Term : Term, PreVote: false, granted, inDoubt);
    }

    private async Task<AppendResponse> AppendAsync(AppendRequest request, CancellationToken token)
    {
        Result<ReplicationStatus> result;
        bool differs = IsOfOtherHistory(request);
        // DotNext still has to learn the term and its leader.
        AppendRequest passed = differs ? new(request.From, Self, request.Term, LogIndex.Zero, Term.Zero, [], LogIndex.Zero) : request;
        using (passed.Entries.IsEmpty ? null : new Storing(this))
            result = await _cluster.AppendedAsync(WithoutCommitted(passed), token);
        if (result.Term <= (long)request.Term.Value)
        {
            Volatile.Write(ref _heardAt, Now);
            Volatile.Write(ref _yieldsUntil, 0);
            lock (_gate)
                _heardLeader = (request.Term, request.From);
            EndRepetition(mayCampaign: false);
        }

        bool accepted = !differs && result.Value.Result is HeartbeatResult.Replicated or HeartbeatResult.ReplicatedWithLeaderTerm;
        LogIndex last = new(request.PreviousIndex.Value + (ulong)request.Entries.Length);
        // Wait even if the request has no entries: earlier entries count as replicated, but may not be on disk yet.
        if (accepted)
            await _log.DurableAsync(last).WaitAsync(token);
        Term term = Confirm(request.Term);
        if (!accepted || term > request.Term)
        {
            (LogIndex hint, Term hintTerm) =
                _log.LastCommonWith(differs ? _log.Committed.Index : request.PreviousIndex, request.PreviousTerm);
            return new AppendResponse(Self, request.From, term, Accepted: false, request.PreviousIndex, hint, hintTerm);
        }

        LeaderHas(last);
        lock (_gate)
        {
            // A heartbeat can name an earlier entry than the request before it.
            if (_matched.Term < request.Term || (_matched.Term == request.Term && _matched.Index < last))
                _matched = (request.Term, last);
        }

        return new AppendResponse(
            Self, request.From, request.Term, Accepted: true, last, LogIndex.Zero,
            result.Value.Result == HeartbeatResult.ReplicatedWithLeaderTerm ? request.Term : Term.Zero);
    }

    /// <summary>Records that this replica confirms a leader, unless its term has ended. Returns the current term.</summary>
    private Term Confirm(Term leader)
    {
        lock (_gate)
        {
            Term term = Term;
            if (term == leader)
            {
                _contacts = new LeaderContacts(
                    term, leader, _time.GetElapsedTime(_started),
                    _contacts.LeaderTerm == leader ? _contacts.EarlierAt : _contacts.LeaderAt);
            }

            return term;
        }
    }

    /// <summary>
    /// Removes the entries that are committed here. They may be compacted, so that DotNext could not compare them.
    /// </summary>
    private AppendRequest WithoutCommitted(AppendRequest request)
    {
        LogIndex committed = _applier.Committed;
        if (request.Term < Term || request.PreviousIndex >= committed || _log.TermOf(committed) is not { } term)
            return request;
        int known = (int)Math.Min((ulong)request.Entries.Length, committed.Value - request.PreviousIndex.Value);
        return request with { PreviousIndex = committed, PreviousTerm = term, Entries = request.Entries[known..] };
    }

    /// <summary>
    /// Receives a part of a snapshot. Until the whole snapshot is installed, the next offset is at most its end; then, it is one past the
    /// end.
    /// </summary>
    private async Task<SnapshotChunkResponse> TakeAsync(SnapshotChunk chunk, CancellationToken token)
    {
        SnapshotChunkResponse Answer(long next) => new(Self, chunk.From, chunk.Term < Term ? Term : chunk.Term, chunk.Metadata.Index, next);
        Task installed;
        lock (_gate)
        {
            // The leader of an earlier term must not disturb the snapshot of the present one.
            if (chunk.Term < Term)
                return Answer(0);
            // DotNext rejects a snapshot that it already has, and the leader would send it again and again.
            if (IsCovered(chunk))
                return Answer(chunk.TotalBytes + 1);
            long limit = _options.Raft.SnapshotBytesMax;
            if (chunk.TotalBytes > limit)
            {
                throw new InvalidDataException(
                    $"Snapshot {chunk.Metadata.Index} has {chunk.TotalBytes} bytes; at most {limit} are accepted.");
            }

            if (_installing is { Done.IsCompleted: false } present && present.Metadata.Index == chunk.Metadata.Index
                && present.Metadata.Term == chunk.Metadata.Term)
            {
                installed = present.Done;
            }
            else
            {
                if (_assembly is null || !_assembly.IsOf(chunk))
                    _assembly = new SnapshotAssembly(chunk.From, chunk.Metadata, chunk.TotalBytes);
                _assembly.Add(chunk);
                if (!_assembly.IsComplete)
                    return Answer(_assembly.Received);
                installed = InstallAsync(chunk, _assembly.Complete() with { EarlierDigests = chunk.EarlierDigests });
                _installing = (chunk.Metadata, installed);
                _assembly = null;
            }
        }

        // This may take long. The leader asks again, so that it notices soon if this replica stops.
        await Task.WhenAny(installed, Task.Delay(_options.ElectionTimeoutMin / 2, _time, token));
        if (!installed.IsCompleted)
            return Answer(chunk.TotalBytes);
        return Answer(IsCovered(chunk) ? chunk.TotalBytes + 1 : 0);
    }

    private bool IsCovered(SnapshotChunk chunk) => chunk.Metadata.Index <= _applier.Committed;

    private async Task InstallAsync(SnapshotChunk last, Snapshot snapshot)
    {
        Volatile.Write(ref _heardAt, Now);
        try
        {
            using Storing storing = new(this);
            await _cluster.InstalledAsync(last.From, last.Term, snapshot, _stop.Token);
        }
        catch (Exception e) when (IsTransient(e))
        {
            // The replica is stopping, or has received a later snapshot.
        }
        catch (Exception e)
        {
            _observer.Noted($"Snapshot {snapshot.Metadata.Index} of member {last.From} could not be installed: {e.Message}");
        }
    }
}
