using GaleLb.Consensus.Log;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <content>
/// Transfer of leadership to a chosen member (thesis §3.10). The leader takes no more proposals, and asks it to campaign at once. The
/// others vote for it although they hear a leader. </content>
public sealed partial class DotNextReplica
{
    /// <summary>
    /// The term whose leader has asked this replica to campaign, the term of that election, and until when it does, by <see cref="Now"/>.
    /// </summary>
    private (Term Of, Term In, long Until) _succeeds;

    /// <summary>
    /// The last term in which this leader has requested a transfer. The request can arrive at any time, and makes members vote in spite of
    /// their promise, so reads under a lease are not safe any more.
    /// </summary>
    private Term _transferred;

    /// <summary>The number of transfers under way. An entry that the successor lacks would cost it the election.</summary>
    private int _transfers;

    /// <summary>The last proposal that this leader has accepted. It reaches the log a moment later.</summary>
    private volatile ProposedEntry? _lastProposed;

    /// <summary>The last member that has asked for a pre-vote as the successor of the leader of a term.</summary>
    private (Term Of, MemberId Id) _knownSuccessor;

    private bool _campaignsFirst;

    /// <summary>Whether this replica campaigns at the request of the last leader. A second candidacy is an ordinary one.</summary>
    /// <param name="term">The term of the election; of a pre-vote: the present one.</param>
    internal bool IsSuccessorIn(Term term, bool preVote)
    {
        lock (_gate)
            return Now < _succeeds.Until && term == (preVote ? _succeeds.Of : _succeeds.In);
    }

    /// <summary>
    /// Whether the leader of the present term has asked for an election. Only that one can release this replica from its promise. A
    /// successor that skips terms has shown with its pre-vote who has asked.
    /// </summary>
    private bool IsAskedByLeader(VoteRequest request)
    {
        if (!request.Transfer)
            return false;
        lock (_gate)
        {
            Term term = Term;
            if (!request.PreVote)
                return request.Term == term.Next() || (request.Term > term && _knownSuccessor == (term, request.From));
            if (request.Term == term)
                _knownSuccessor = (term, request.From);
            return request.Term == term;
        }
    }

    public async Task<bool> TransferLeadershipAsync(MemberId to, CancellationToken cancellation)
    {
        // Proposals wait for the transfer, so it must not wait for the thread of the caller.
        SynchronizationContext.SetSynchronizationContext(null);
        Term term = Term;
        if (!_cluster.IsLeading)
            return false;
        if (_cluster.Members.FirstOrDefault(p => p.IsRemote && p.Member.Id == to) is { } successor)
            await AskToSucceedAsync(successor, term, cancellation);
        if (_cluster.IsLeading)
            await YieldAsync(cancellation);
        // If two candidates split the votes, the next election takes as long again.
        long late = Now + (4 * (long)_options.ElectionTimeoutMax.TotalMilliseconds);
        while (_cluster.Followed is null)
        {
            if (_cluster.IsLeading || Now >= late || _stop.IsCancellationRequested)
                return false;
            await Task.Delay(_options.Tick, _time, cancellation);
        }

        return true;
    }

    private async Task AskToSucceedAsync(ClusterPeer successor, Term term, CancellationToken cancellation)
    {
        lock (_gate)
            (_transferred, _transfers) = (term, _transfers + 1);
        try
        {
            long until = Now + (long)_options.ElectionTimeoutMin.TotalMilliseconds;
            // With a shorter log, it would get no votes.
            while (LacksEntries() && Now < until)
                await Task.Delay(_options.Tick, _time, cancellation);
            // The successor may end this term and then lose.
            if (_cluster.IsLeading)
                StandBack();
            Calls.Notify(new TimeoutNow(Self, successor.Member.Id, term));
            while (_cluster.IsLeading && Now < until)
                await Task.Delay(_options.Tick, _time, cancellation);
        }
        finally
        {
            lock (_gate)
                _transfers--;
        }

        bool LacksEntries() =>
            _lastProposed is { IsAppended: false, Completion.Task.IsCompleted: false } || successor.Match < _log.LastIndex;
    }

    /// <summary>Returns false during a transfer. The caller then repeats the proposal at the next leader.</summary>
    private bool TryAccept(ProposedEntry entry)
    {
        lock (_gate)
        {
            if (_transfers == 0)
                _lastProposed = entry;
            return _transfers == 0;
        }
    }

    /// <summary>Gives up leadership. Until another replica leads, this one lets the others campaign twice before it does.</summary>
    private async Task YieldAsync(CancellationToken cancellation)
    {
        if (await _cluster.StepDownAsync(cancellation))
            StandBack();
    }

    private void StandBack() => Volatile.Write(ref _yieldsUntil, Now + (2 * (long)_options.ElectionTimeoutMax.TotalMilliseconds));

    private async Task SucceedAsync(TimeoutNow request)
    {
        if (request.Term != Term || !MayCampaign || _cluster.Followed?.Member.Id != request.From)
            return;
        try
        {
            await CampaignAsync();
        }
        catch (Exception e) when (IsTransient(e))
        {
            // The replica is stopping.
        }
    }

    /// <summary>Campaigns at once, as the successor of the last leader.</summary>
    internal async Task CampaignAsync()
    {
        lock (_gate)
            _succeeds = (Term, Term.Next(), Now + (long)_options.ElectionTimeoutMax.TotalMilliseconds);
        EndRepetition(mayCampaign: false);
        await _cluster.CampaignAsync(_stop.Token);
    }
}
