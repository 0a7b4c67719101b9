using System.Collections.Immutable;
using DotNext.Net.Cluster;
using GaleLb.Consensus.Bootstrapping;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <content>Periodic work, and the status.</content>
public sealed partial class DotNextReplica
{
    private TimeSpan _agreedAt;
    private long? _orphansDue;
    private Task _recovering = Task.CompletedTask;
    private Task _changingMembers = Task.CompletedTask;

    public bool IsLeading => _cluster.IsLeading;

    public Membership Membership => _log.Members.Membership;

    public ReplicaStatus Status
    {
        get
        {
            bool leads = _cluster.IsLeading;
            Membership membership = _log.Members.Membership;
            (LogIndex last, Term lastTerm) = _log.LastEntry;
            bool isEmpty = last == LogIndex.Zero && Loss == LogLoss.None;
            bool hasLeader = HasLeaderContact(leads, membership);
            return new ReplicaStatus(
                Self, leads ? RaftRole.Leader : RaftRole.Follower, Term, leads ? Self : _cluster.Followed?.Member.Id ?? MemberId.None,
                _log.FirstIndex, last, _applier.Committed, _applier.Applied, _log.Snapshot?.Metadata.Index ?? LogIndex.Zero,
                isEmpty ? Membership.Empty : membership,
                leads ? Progress(last) : [], hasLeader, isEmpty,
                new BootstrapStatus(isEmpty, isEmpty ? _bootstrapReason : ""), Loss)
            {
                DiskFailure = FindDiskFailure(hasLeader),
                Committed = _log.Committed,
                History = History,
                UsesReserve = _log.DiskFull && !_log.DiskBlocked,
                LastTerm = lastTerm,
            };
        }
    }

    private ImmutableArray<MemberProgress> Progress(LogIndex last)
    {
        ImmutableArray<MemberProgress>.Builder members = ImmutableArray.CreateBuilder<MemberProgress>();
        foreach (ClusterPeer member in _cluster.Members)
            members.Add(Progress(member, last));
        foreach (ClusterPeer observer in _observers.Peers)
            members.Add(Progress(observer, last));
        members.Sort(static (one, other) => one.Id.CompareTo(other.Id));
        return members.DrainToImmutable();
    }

    private MemberProgress Progress(ClusterPeer of, LogIndex last) => of.IsRemote
        ? new MemberProgress(of.Member.Id, of.Match, of.Next, IsFresh(of.AnsweredAt), of.IsReceivingSnapshot)
        {
            Handicaps = HandicapsOf(of),
        }
        : new MemberProgress(Self, last, last.Next(), RecentlyActive: true, Snapshotting: false) { Handicaps = OwnHandicaps };

    private bool HasLeaderContact(bool leads, Membership membership) => leads
        ? _cluster.Members.Count(p => !p.IsRemote || IsFresh(p.AnsweredAt)) >= membership.Quorum
        : _cluster.Followed is not null && IsFresh(Volatile.Read(ref _heardAt)) && !_isContradicted;

    /// <summary>
    /// No majority has answered for an election timeout, so that another replica may lead. DotNext does not notice that, because
    /// <see cref="ClusterPeer"/> reports no member as unavailable in a round.
    /// </summary>
    private bool IsQuorumSilent =>
        _cluster.Members.Count(p => !p.IsRemote || IsFresh(Math.Max(p.AnsweredAt, p.FirstAskedAt))) < _inForce.Quorum;

    /// <summary>Whether at most the longest election timeout has passed since a time of <see cref="Now"/>.</summary>
    internal bool IsFresh(long at) => Now - at <= _options.ElectionTimeoutMax.TotalMilliseconds;

    /// <param name="isFirst">Whether the replica is starting.</param>
    private async Task RunPeriodicWorkAsync(bool isFirst)
    {
        try
        {
            // Without members, the cluster waits for some. A single member is elected by the same rules.
            if (isFirst)
                await _cluster.StartAsync(_stop.Token);
            Bootstrap();
            if (!IsMembershipInForce)
                await FollowMembershipAsync();
            if (_campaignsFirst && MayCampaign && !MayHaveGrown)
            {
                _campaignsFirst = false;
                if (!_cluster.IsLeading)
                    await CampaignAsync();
            }

            NoteStall();
            _log.RecordCommitted();
            _fullSince = _log.DiskFull && _cluster.IsElected ? _fullSince ?? Now : null;
            if (_cluster.IsLeading)
                LeaderHas(_log.LastIndex);
            // Read the term last. If it is that of a later leadership, the token ends this replication.
            CancellationToken leadership = _cluster.LeadershipToken;
            Term term = Term;
            AbandonOrphans(leadership.IsCancellationRequested ? new Term(ulong.MaxValue) : term);
            _observers.Follow(_log.Members.Membership, term, leadership);
            if (_cluster.IsElected && IsQuorumSilent)
                await _cluster.StepDownAsync(_stop.Token);
            else if (_cluster.IsElected && MustMakeWay)
                await MakeWayAsync(term);
            if (_recovering.IsFaulted)
                await _recovering;
            if (_changingMembers.IsFaulted)
                await _changingMembers;
            if (Loss != LogLoss.None && _recovering.IsCompleted)
                Recover();
            bool mayChangeMembers = !leadership.IsCancellationRequested && IsMembershipInForce && _changingMembers.IsCompleted;
            if (mayChangeMembers && NextMembership(_log.Members.Membership) is not null)
                _changingMembers = UpdateMembershipAsync();
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The replica is stopping.
        }
        catch (Exception e)
        {
            Fail($"An internal error stopped this replica: {e}");
        }
    }

    private void Bootstrap()
    {
        if (_log.LastIndex > LogIndex.Zero || Loss != LogLoss.None)
            return;
        TimeSpan now = TimeSpan.FromMilliseconds(Now);
        BootstrapDecision decision;
        bool isObstructed, isRefused;
        Membership others;
        lock (_bootstrapping)
        {
            decision = _bootstrapping.Decide(now);
            (isObstructed, isRefused, others) = (_bootstrapping.MustGiveUp, _bootstrapping.IsRefused, _bootstrapping.Members);
        }
        _bootstrapReason = decision.Reason;
        if (decision.Membership is { } membership)
            _log.Bootstrap(membership);

        // During bootstrap, the first leader has a log before the others do. That does not mean that it belongs to another cluster, because
        // its first entries arrive within moments. If they do not, or this replica has restarted meanwhile, it still votes for that leader,
        // and does not campaign: it is no member itself (rule 5 (b) of docs/decisions/0004).
        Membership present = _log.Members.Membership;
        // A replica with a log that is no member of this attempt has not won it, and could get no vote.
        bool mayArrive = present.IsVoter(Self) && others.Voters.All(present.IsVoter) && now - _agreedAt <= _options.Bootstrap.Arrival;
        // A refusal is no sign of a first leader, so the attempt ends at once.
        mayArrive &= !isRefused;
        if (!isObstructed)
            _agreedAt = now;
        else if (!mayArrive && !present.Equals(others))
            _log.Bootstrap(others);
    }

    /// <summary>
    /// Returns the next change that needs no operator: a learner becomes a voter, or a replica takes the place of a placeholder member.
    /// </summary>
    private Membership? NextMembership(Membership present)
    {
        if (present.Members.FirstOrDefault(m => m.Role == MemberRole.Learner) is { } learner)
            return present.With(learner with { Role = MemberRole.Voter });
        lock (_vacantMembers)
            return _vacantMembers.Next(present);
    }

    /// <summary>
    /// Makes one change that needs no operator. A learner may take any time to receive the log, but the change of an operator interrupts
    /// that. A later tick continues.
    /// </summary>
    private async Task UpdateMembershipAsync()
    {
        using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(
            _stop.Token, Volatile.Read(ref _interruption).Token);
#pragma warning disable RS0030 // It does not wait.
        if (!await _changing.WaitAsync(0))
#pragma warning restore RS0030
            return;
        try
        {
            await ChangeMemberAsync(NextMembership, ended.Token);
        }
        catch (Exception e) when (IsTransient(e))
        {
            // The replica is stopping, has lost the leadership, or was interrupted.
        }
        finally
        {
            _changing.Release();
        }
    }

    private async Task FollowMembershipAsync()
    {
        (Membership membership, LogIndex index) = _log.Members;
        await _cluster.FollowAsync(membership, member => new ClusterPeer(member, this), _stop.Token);
        foreach (Member removed in _inForce.Members.Where(member => _cluster.IsLeading && membership.Find(member.Id) is null))
            _ = AnnounceRemovalAsync(removed, index);
        _inForce = membership;
        // No confirmation has counted since the membership changed.
        CountConfirmations();
        // A pre-vote that waits has the former members.
        EndRepetition(mayCampaign: true);
        // A single voter need not wait for a leader.
        _campaignsFirst = IsOnlyVoterOf(membership);
    }

    /// <summary>Sends a former member its removal once that is committed, so that it stops campaigning.</summary>
    private async Task AnnounceRemovalAsync(Member removed, LogIndex removal)
    {
        // Read the term first. If the token is that of a later leadership, nothing is sent.
        Term term = Term;
        CancellationToken leadership = _cluster.LeadershipToken;
        using ClusterPeer peer = new(removed, this);
        try
        {
            await _applier.AppliedAsync(removal, leadership);
            await peer.ReplicateAsync(term, removal.Previous(), removal, Committed, leadership);
        }
        catch (Exception e) when (e is MemberUnavailableException || IsTransient(e))
        {
            // It is absent, or the leadership has ended.
        }
    }

    /// <summary>
    /// Gives the proposals of an ended leadership one election timeout, in which the next leader may commit them. Then completes them as
    /// unknown. This looks at the proposals, because a leadership can begin and end between two ticks.
    /// </summary>
    /// <param name="before">The term in which this replica leads; the largest one if it does not.</param>
    private void AbandonOrphans(Term before)
    {
        _orphansDue = _applier.HasProposals(before) ? _orphansDue ?? Now + (long)_options.ElectionTimeoutMax.TotalMilliseconds : null;
        if (_orphansDue is not { } due || Now < due)
            return;
        _orphansDue = null;
        _applier.Abandon(before);
    }

    private void Recover()
    {
        // An elected member has all committed entries (docs/decisions/0009).
        if (Loss == LogLoss.Possible && _cluster.IsLeading)
            CompleteLog();
        else if (_cluster.Followed is { } leader)
            _recovering = RecoverAsync(leader);
    }

    private void CompleteLog()
    {
        _log.Complete();
        _observer.Noted("The log is complete again: this replica votes normally.");
    }

    private bool HasMatched(Term term, LogIndex target)
    {
        lock (_gate)
            return _matched.Term == term && _matched.Index >= target;
    }

    /// <summary>
    /// Restores the entries that this replica acknowledged but lost (docs/decisions/0009). It has them again when it has the leader's whole
    /// log as of now, because everything that was committed with its help is in the log of every later leader.
    /// </summary>
    private async Task RecoverAsync(ClusterPeer leader)
    {
        try
        {
            Term term = Term;
            if (await leader.ReadIndexAsync(RecoveryToken, _stop.Token) is not { } target)
                return;
            while (Term == term && !HasMatched(term, target))
                await Task.Delay(_options.Tick, _time, _stop.Token);
            if (Term == term)
                CompleteLog();
        }
        catch (Exception e) when (IsTransient(e))
        {
            // A later tick tries again.
        }
    }
}
