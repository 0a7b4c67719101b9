using System.Collections.Immutable;
using System.Net;
using DotNext.IO;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <summary>A member as DotNext's cluster sees it. Converts the calls to messages between replicas.</summary>
internal sealed partial class ClusterPeer : IRaftClusterMember, IDisposable
{
    /// <summary>Heartbeats may wait behind entries of this size.</summary>
    private const int SmallBytesMax = 32 << 10;

    private readonly DotNextReplica _replica;
    private readonly ClusterMemberId _id;
    private readonly CancellationTokenSource _removed = new();
    private readonly AppendSize _appendSize;
    private IRaftClusterMember.ReplicationState _state;
    private Term _matchTerm;

    /// <summary>When the member began to store entries, by <see cref="DotNextReplica.Now"/>; −1 while it has all that it got.</summary>
    private long _storingSince = -1;

    /// <summary>How long that took last time, in milliseconds.</summary>
    private long _storeTime;

    /// <summary>The last request was not answered. Entries are sent again only after the member has answered an empty request.</summary>
    private bool _silent;

    /// <summary>When the last request without an answer ended, by <see cref="DotNextReplica.Now"/>.</summary>
    private long _failedAt;

    public ClusterPeer(Member member, DotNextReplica replica)
    {
        Member = member;
        _replica = replica;
        _appendSize = new AppendSize(replica.Limits.AppendBytesMax);
        _id = member.Id.ToClusterId();
        EndPoint = IPEndPoint.Parse(member.Address);
        IsRemote = member.Id != replica.Self;
        AnsweredAt = replica.Now;
    }

    public Member Member { get; }

    public EndPoint EndPoint { get; }

    public bool IsRemote { get; }

    /// <summary>DotNext brings it up to date in a loop without a pause, so only the timeouts of requests pace that.</summary>
    public bool IsCatchingUp { get; init; }

    public bool IsLeader => _replica.IsLeader(this);

    public ClusterMemberStatus Status => _silent ? ClusterMemberStatus.Unavailable : ClusterMemberStatus.Available;

    /// <summary>The last entry that the member has confirmed in this leadership.</summary>
    public LogIndex Match { get; private set; }

    public LogIndex Next => new((ulong)Math.Max(0, _state.NextIndex));

    /// <summary>What its last answer to this leader or candidate said. Only the flags are safe to read on any thread.</summary>
    public SenderState Reported { get; private set; }

    public bool IsDiskFull => Reported.IsDiskFull;

    public AppliedProgress Applied { get; } = new();

    /// <summary>It is no member any more.</summary>
    public bool IsRemoved { get; private set; }

    /// <summary>The time of the last answer, or when it became a member, by <see cref="DotNextReplica.Now"/>.</summary>
    public long AnsweredAt { get; private set; }

    /// <summary>When the first request of the last leadership left, by <see cref="DotNextReplica.Now"/>.</summary>
    public long FirstAskedAt { get; private set; }

    /// <summary>How long the member has been storing the present entries, or how long it took for the last ones.</summary>
    public TimeSpan StoreTime =>
        TimeSpan.FromMilliseconds(Volatile.Read(ref _storingSince) is >= 0 and var since ? _replica.Now - since : _storeTime);

    ClusterMemberId IClusterMember.Id => _id;

    ref IRaftClusterMember.ReplicationState IRaftClusterMember.State => ref _state;

    event Action<ClusterMemberStatusChangedEventArgs> IClusterMember.MemberStatusChanged
    {
        add { }
        remove { }
    }

    public ValueTask<IReadOnlyDictionary<string, string>> GetMetadataAsync(bool refresh = false, CancellationToken token = default) =>
        ValueTask.FromResult<IReadOnlyDictionary<string, string>>(ImmutableDictionary<string, string>.Empty);

    public Task<bool> ResignAsync(CancellationToken token) => Task.FromResult(false);

    public ValueTask CancelPendingRequestsAsync() => ValueTask.CompletedTask;

    public void Dispose()
    {
        IsRemoved = true;
        ForgetEnded();
        _removed.Cancel();
        _removed.Dispose();
    }

    async Task<Result<PreVoteResult>> IRaftClusterMember.PreVoteAsync(
        long term, long lastLogIndex, long lastLogTerm, CancellationToken token)
    {
        if (!await _replica.AwaitSilenceAsync(token).ConfigureAwait(false))
            return new Result<PreVoteResult> { Term = term, Value = PreVoteResult.RejectedByLeader };
        if (!IsRemote && (_replica is { MayCampaign: false } or { IsYielding: true } || AwaitsNewerLog(term)))
        {
            // A single RejectedByLeader cancels the election. The others need not wait for more votes.
            _replica.BallotOf(term, preVote: true, Member.Id).Cancel();
            return new Result<PreVoteResult> { Term = term, Value = PreVoteResult.RejectedByLeader };
        }

        Result<bool> result = await VoteAsync(term, preVote: true, token).ConfigureAwait(false);
        return new Result<PreVoteResult>
        {
            Term = result.Term,
            Value = result.Value ? PreVoteResult.Accepted : PreVoteResult.RejectedByFollower,
        };
    }

    Task<Result<bool>> IRaftClusterMember.VoteAsync(long term, long lastLogIndex, long lastLogTerm, CancellationToken token) =>
        VoteAsync(term, preVote: false, token);

    /// <remarks>
    /// With more than three members, <see cref="ReplicateAsync"/> is also necessary for safety. DotNext commits the median of the first
    /// answers of a round, which a majority has only if every member that succeeds has all entries of the round.
    /// </remarks>
    async Task<Result<ReplicationStatus>> IRaftClusterMember.AppendEntriesAsync<TEntry, TList>(
        long term, TList entries, long prevLogIndex, long prevLogTerm, long commitIndex, CancellationToken token)
    {
        Term leading = new((ulong)term);
        LogIndex previous = new((ulong)prevLogIndex), last = new((ulong)(prevLogIndex + entries.Count));
        if (!IsRemote)
            return Replicated(leading, HeartbeatResult.ReplicatedWithLeaderTerm, last);
        // DotNext has queued rounds during the request that just failed. With a timeout each, they would delay one that needs this result.
        bool hasJustFailed = _silent && _replica.Now - _failedAt < _replica.TickTime.TotalMilliseconds;
        bool isOutdated = _matchTerm == leading && last <= _replica.Committed;
        if (hasJustFailed && isOutdated && !IsCatchingUp)
            return Replicated(leading, HeartbeatResult.UnsupportedVersion, LogIndex.Zero);
        try
        {
            return await ReplicateAsync(leading, previous, last, new LogIndex((ulong)commitIndex), token).ConfigureAwait(false);
        }
        catch (MemberUnavailableException)
        {
            // DotNext ends the leadership if a majority is unavailable in a round, and counts a member so whose disk is many rounds behind.
            // For this result, it counts the member as present without entries, and changes nothing. Heartbeats show who is absent.
            return Replicated(leading, HeartbeatResult.UnsupportedVersion, LogIndex.Zero);
        }
    }

    /// <summary>
    /// Sends all that the member lacks up to <paramref name="last"/>, in as many requests as that takes, and waits for its disk for as long
    /// as it answers heartbeats. DotNext would send one request for each round. And as long as a member lacks entries, it would wait in
    /// each round until the others have answered or timed out.
    /// </summary>
    /// <param name="assumed">The last entry that the member probably has, if it has not confirmed any in this leadership.</param>
    public async Task<Result<ReplicationStatus>> ReplicateAsync(
        Term leading, LogIndex assumed, LogIndex last, LogIndex commit, CancellationToken token)
    {
        if (_matchTerm != leading)
            (Match, FirstAskedAt, _storingSince, _matchTerm) = (LogIndex.Zero, _replica.Now, -1, leading);
        LogIndex known = Match > LogIndex.Zero ? Match : assumed;
        // DotNext queues the rounds for a slow member. The first one takes the entries of all, so that the others need no sync.
        LogIndex end = Match < last ? _replica.Log.LastIndex : last;
        bool isBulk = false;
        // Nothing follows the end of the log, so an absent member costs neither entries nor a snapshot.
        for (LogIndex previous = _silent ? _replica.Log.LastIndex : known; ;)
        {
            (Term PreviousTerm, ImmutableArray<Entry> Entries)? missing = _replica.Log.ReadAfter(previous, end, _appendSize.Bytes);
            uint digest = _replica.Log.MarkAt(previous).GetValueOrDefault().Digest;
            // The term changes before another leader's entries are appended, so the entries that were read belong to this leadership.
            if (_replica.Term != leading)
                return Replicated(_replica.Term, HeartbeatResult.Rejected, previous);
            // With that entry, it would not campaign, and would refuse its vote to members that lack the entry and still need that vote.
            if (_replica.IsBeingRemoved(Member.Id))
                throw new MemberUnavailableException(this, $"The removal of member {Member.Id} is not committed yet.");
            if (missing is not { } portion || PrefersSnapshot(previous))
            {
                Snapshot snapshot = _replica.Log.Snapshot!;
                Term newest = await SendSnapshotAsync(leading, snapshot, token).ConfigureAwait(false);
                if (newest > leading)
                    return Replicated(newest, HeartbeatResult.Rejected, previous);
                previous = snapshot.Metadata.Index;
                continue;
            }

            AppendRequest request = new(_replica.Self, Member.Id, leading, previous, portion.PreviousTerm, portion.Entries, commit, digest);
            if (portion.Entries.Sum(entry => entry.Payload.Length) is > SmallBytesMax and var bytes)
            {
                isBulk = true;
                _appendSize.Sent(bytes);
            }

            Confirmation sent = Leaving(leading);
            if (!portion.Entries.IsEmpty && _storingSince < 0)
                Volatile.Write(ref _storingSince, sent.At);
            AppendResponse answer;
            try
            {
                answer = await CallAsync<AppendResponse>(request, _replica.RequestTimeout, token, isBulk).ConfigureAwait(false);
            }
            catch (MemberUnavailableException e) when (IsOnlyLate(e, sent.At))
            {
                // Its disk or link is slow, or a message was lost. The member accepts what follows these entries once it has stored them,
                // and rejects it at once if it lacks them.
                previous = new LogIndex(previous.Value + (ulong)portion.Entries.Length);
                continue;
            }

            _appendSize.Answered(answer.Accepted);
            if (answer.Accepted)
            {
                previous = Match = answer.Index;
                Accepted(sent);
                bool hasStored = EndStoring();
                if (previous >= last)
                {
                    if (hasStored)
                        _ = _replica.SendCommitAsync();
                    return Replicated(
                        leading, answer.HintTerm == leading ? HeartbeatResult.ReplicatedWithLeaderTerm : HeartbeatResult.Replicated, last);
                }
            }
            else if (answer.Term > leading || previous == LogIndex.Zero)
            {
                return Replicated(answer.Term, HeartbeatResult.Rejected, previous);
            }
            else
            {
                LogIndex common = _replica.Log.LastCommonWith(answer.HintIndex, answer.HintTerm).Index;
                previous = common < previous ? common : previous.Previous();
                Match = LogIndex.Zero;
            }
        }
    }

    Task<Result<HeartbeatResult>> IRaftClusterMember.InstallSnapshotAsync(
        long term, IRaftLogEntry snapshot, long snapshotIndex, IDataTransferObject configuration, long configurationVersion,
        CancellationToken token) =>
        throw new NotSupportedException("Snapshots are sent together with the entries that follow them.");

    Task<long?> IRaftClusterMember.SynchronizeAsync(long commitIndex, CancellationToken token) =>
        throw new NotSupportedException($"Reads use {nameof(ReadIndexAsync)}.");

    /// <summary>Asks the leader for the index that this replica must have applied before it answers a read.</summary>
    public async Task<LogIndex?> ReadIndexAsync(ulong purpose, CancellationToken token)
    {
        ReadIndexRequest request = new(_replica.Self, Member.Id, _replica.Term, purpose) { Sender = _replica.OwnState };
        return (await CallAsync<ReadIndexResponse>(request, _replica.RequestTimeout, token).ConfigureAwait(false)).Index;
    }

    private bool AwaitsNewerLog(long term) =>
        !_replica.IsSuccessorIn(new Term((ulong)term), preVote: true) && _replica.AwaitsNewerLogThan(_replica.Status.End);

    /// <summary>Returns false if the member was not storing entries.</summary>
    private bool EndStoring()
    {
        if (_storingSince < 0)
            return false;
        _storeTime = _replica.Now - _storingSince;
        Volatile.Write(ref _storingSince, -1);
        return true;
    }

    private static Result<ReplicationStatus> Replicated(Term term, HeartbeatResult result, LogIndex last) =>
        new() { Term = (long)term.Value, Value = new ReplicationStatus { Result = result, LastIndex = (long)last.Value } };

    /// <summary>Whether a request is overdue although the member has answered a heartbeat since it left.</summary>
    private bool IsOnlyLate(MemberUnavailableException failure, long sentAt) =>
        failure.InnerException is TimeoutException && AnsweredAt > sentAt;

    /// <summary>
    /// Asks the member for its vote. Returns the result of the whole election for each member, because DotNext would not count the votes of
    /// members in doubt correctly.
    /// </summary>
    private async Task<Result<bool>> VoteAsync(long term, bool preVote, CancellationToken token)
    {
        Ballot ballot = _replica.BallotOf(term, preVote, Member.Id);
        Task<Term> asked = AskAsync(ballot, new Term((ulong)term), token);
        bool isWon = false;
        try
        {
            isWon = await ballot.Decided.WaitAsync(_replica.ElectionTimeMax, _replica.Time, token).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            // DotNext holds no other election before this one has ended. This happens if a member is replaced meanwhile.
        }

        return new Result<bool> { Term = asked.IsCompletedSuccessfully ? Math.Max(term, (long)asked.Result.Value) : term, Value = isWon };
    }

    /// <summary>Counts the member's vote, also if it comes after the decision. Returns the latest term that the member knows.</summary>
    private async Task<Term> AskAsync(Ballot ballot, Term term, CancellationToken token)
    {
        Ballot.Vote vote = Ballot.Vote.None;
        Term newest = term;
        try
        {
            if (!IsRemote)
            {
                if (!ballot.IsPreVote)
                    _replica.CandidacyBegun();
                vote = _replica.Loss == LogLoss.None ? Ballot.Vote.Granted : Ballot.Vote.InDoubt;
            }
            else if (_replica.IsMembershipInForce
                && await _replica.MayStillCampaignAsync(term, ballot.CampaignAt, token).ConfigureAwait(false))
            {
                // DotNext has read index and term separately, and some time ago.
                (LogIndex lastIndex, Term lastTerm) = _replica.Log.LastEntry;
                VoteRequest request = new(
                    _replica.Self, Member.Id, term, ballot.IsPreVote, lastIndex, lastTerm, _replica.IsSuccessorIn(term, ballot.IsPreVote));
                VoteResponse answer = await CallAsync<VoteResponse>(
                    request, ballot.IsPreVote ? _replica.PreVoteTimeout : _replica.VoteTimeout, token).ConfigureAwait(false);
                newest = answer.Term;
                Note(answer);
                _replica.Heard(newest);
                vote = answer switch
                {
                    { Granted: false } => Ballot.Vote.Refused,
                    _ when !_replica.Counts(answer) => Ballot.Vote.Refused,
                    { InDoubt: true } => Ballot.Vote.InDoubt,
                    _ => Ballot.Vote.Granted,
                };
            }
        }
        catch (Exception e) when (e is MemberUnavailableException or OperationCanceledException)
        {
            // The member is absent, or the election has ended.
        }
        finally
        {
            ballot.Count(Member.Id, vote);
        }

        return newest;
    }

    private async Task<T> CallAsync<T>(Message request, TimeSpan timeout, CancellationToken token, bool isBulk = false)
        where T : Message
    {
        if (Member.Vacant)
            throw new MemberUnavailableException(this, $"No replica has joined from {Member.Address} yet.");
        try
        {
            using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(token, _removed.Token);
            // DotNext empties its queue of requests after a leadership has ended.
            ended.Token.ThrowIfCancellationRequested();
            T answer = await _replica.Calls.CallAsync<T>(request, timeout, ended.Token, isBulk).ConfigureAwait(false);
            if (request is AppendRequest or SnapshotChunk && !Counts(answer, request.Term))
            {
                Match = LogIndex.Zero;
                await Task.Delay(IsCatchingUp ? timeout : TimeSpan.Zero, _replica.Time, ended.Token).ConfigureAwait(false);
                throw new InvalidDataException($"Member {Member.Id} has another history.");
            }

            _silent = false;
            AnsweredAt = _replica.Now;
            return answer;
        }
        catch (OperationCanceledException e) when (token.IsCancellationRequested)
        {
            // DotNext recognizes a cancellation by its own token.
            throw new OperationCanceledException(e.Message, e, token);
        }
        catch (Exception e) when (e is TimeoutException or ObjectDisposedException or InvalidDataException or OperationCanceledException)
        {
            (_silent, _failedAt) = (true, _replica.Now);
            throw new MemberUnavailableException(this, $"Member {Member.Id} did not answer.", e);
        }
    }
}
