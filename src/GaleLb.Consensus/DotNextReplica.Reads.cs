using DotNext.Net.Cluster.Consensus.Raft;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <content>
/// Reads, and the proof that this replica still leads. Heartbeats give that proof. A round of DotNext would wait for the disks of a
/// majority, and the leases of service addresses cannot wait that long.
/// </content>
public sealed partial class DotNextReplica
{
    private const ulong ReadToken = 1;
    private const ulong RecoveryToken = 2;

    private readonly ReadRounds _reads;

    /// <inheritdoc cref="ReadRounds.Current"/>
    internal long ReadRound => _reads.Current;

    private TimeSpan PromisedTimeout => _options.PromisedTimeout ?? _options.ElectionTimeoutMin;

    public async Task<ReadResult> ReadBarrierAsync(CancellationToken cancellation)
    {
        using CancellationTokenSource late = new(_options.ReadTimeout, _time);
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _stop.Token, late.Token);
        try
        {
            if (LeasedIndex() is { } leased)
            {
                await _applier.AppliedAsync(leased, timeout.Token);
                return new ReadResult(leased);
            }

            if (_cluster.IsLeading)
                return new ReadResult(await ConfirmLeadershipAsync(timeout.Token));
            if (_cluster.Followed is not { } leader || await leader.ReadIndexAsync(ReadToken, timeout.Token) is not { } index)
                return new ReadResult(null);
            await _applier.AppliedAsync(index, timeout.Token);
            return new ReadResult(_isContradicted ? null : index);
        }
        catch (Exception e) when (IsTransient(e))
        {
            cancellation.ThrowIfCancellationRequested();
            return new ReadResult(null);
        }
    }

    public TimeSpan? SinceConfirmed(Term term) =>
        OfQuorum(term, static confirmation => confirmation.At, own: Now) is { } at ? TimeSpan.FromMilliseconds(Now + 1 - at) : null;

    /// <summary>Ends the round of reads that is under way, if a quorum has confirmed it.</summary>
    internal void CountConfirmations()
    {
        if (_reads.IsRunning && OfQuorum(Term, static confirmation => confirmation.ReadRound, own: _reads.Current) is { } round)
            _reads.Confirmed(round);
    }

    /// <summary>
    /// Returns the largest value that the confirmations of a quorum reach. Null if this replica does not lead in the term, or no quorum has
    /// confirmed it yet.
    /// </summary>
    /// <param name="own">The value of this replica, which is part of the quorum.</param>
    private long? OfQuorum(Term term, Func<ClusterPeer.Confirmation, long> value, long own)
    {
        if (!_cluster.IsLeading || !IsMembershipInForce || Confirm(term) != term)
            return null;
        IReadOnlyCollection<ClusterPeer> members = _cluster.Members;
        Span<long> values = stackalloc long[members.Count];
        int count = 0;
        foreach (ClusterPeer member in members)
        {
            if (!member.IsRemote)
                values[count++] = own;
            else if (member.ConfirmationOf(term) is { } confirmation)
                values[count++] = value(confirmation);
        }

        // The members may have changed since they were compared. Then the larger of the two quorums is safe for both.
        int quorum = Math.Max(_inForce.Quorum, (members.Count / 2) + 1);
        if (count < quorum)
            return null;
        values[..count].Sort();
        return values[count - quorum];
    }

    /// <summary>
    /// The index for a read without asking the others (thesis §6.4.1), or null. Each member of a quorum votes for nobody else for one
    /// election timeout after it has heard this leader. During that time, less the possible difference of the clocks, there is no other
    /// leader.
    /// </summary>
    private LogIndex? LeasedIndex()
    {
        if (!_options.LeaseReads)
            return null;
        LogIndex committed = _applier.Committed;
        Term term = Term;
        TimeSpan lease = (PromisedTimeout - (_options.Tick * (_options.Raft.HeartbeatTicks + 1))) * (1 - _options.ClockDriftMax);
        lock (_gate)
        {
            if (_transferred == term)
                return null;
        }
        // Before it has committed an entry of its term, a leader does not know which earlier entries are committed.
        return _log.TermOf(committed) == term && SinceConfirmed(term) < lease ? committed : null;
    }

    /// <summary>
    /// Waits until a majority has confirmed that this replica still leads, and until everything committed before is applied. Returns the
    /// applied index.
    /// </summary>
    private async Task<LogIndex> ConfirmLeadershipAsync(CancellationToken token)
    {
        Term term = Term;
        CancellationToken leadership = _cluster.LeadershipToken;
        if (leadership.IsCancellationRequested)
            throw new NotLeaderException();
        using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(token, leadership);
        // A leadership begins when an entry of its term is committed, so this covers what earlier leaders have committed.
        LogIndex committed = _applier.Committed;
        await _reads.ConfirmAsync(ended.Token);
        // Rounds have no term. If the term is still the same, the quorum has confirmed this leadership, and this replica is part of it.
        if (Confirm(term) != term)
            throw new NotLeaderException();
        await _applier.AppliedAsync(committed, ended.Token);
        return _applier.Applied;
    }

    private void AskForConfirmations()
    {
        (Term term, LogIndex commit) = (Term, _applier.Committed);
        foreach (ClusterPeer peer in _cluster.Members)
        {
            if (peer.IsRemote)
                peer.AskForConfirmation(term, commit);
        }

        // A single voter is a quorum.
        CountConfirmations();
    }

    private async Task<ReadIndexResponse> ConfirmAsync(ReadIndexRequest request, CancellationToken token)
    {
        if (HasOtherHistory(request))
            return new ReadIndexResponse(Self, request.From, Term, request.Token, Index: null);
        LogIndex? index = request.Token == ReadToken ? LeasedIndex() : null;
        if (index is null && _cluster.IsLeading)
        {
            // DotNext answers followers without asking a majority, so a leader that has been replaced could still answer them.
            LogIndex applied = await ConfirmLeadershipAsync(token);
            if (_cluster.IsLeading)
                index = request.Token == RecoveryToken ? _log.LastIndex : applied;
        }

        return new ReadIndexResponse(Self, request.From, Term, request.Token, index);
    }
}
