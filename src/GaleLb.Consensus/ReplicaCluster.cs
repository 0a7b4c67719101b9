using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using DotNext.Diagnostics;
using DotNext.IO.Log;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using GaleLb.Consensus.Log;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;
using Microsoft.Extensions.Logging;

namespace GaleLb.Consensus;

/// <summary>
/// DotNext's cluster with GaleLB's log and transport. It elects leaders, replicates entries, changes members and confirms reads.
/// </summary>
internal sealed class ReplicaCluster : RaftCluster<ClusterPeer>
{
    /// <summary>In how many rounds a learner may receive the log before it becomes a voter. Practically unlimited.</summary>
    private const int CatchUpRounds = 1_000_000;

    /// <summary>The time of a candidacy in election timeouts.</summary>
    private const int CandidacyTimeouts = 4;

    /// <summary>The timeout of a member that campaigns without waiting, in milliseconds.</summary>
    private const int AtOnce = 1;

    private readonly ConsensusLog _log;
    private readonly int _electionTimeout;

    [SetsRequiredMembers]
    public ReplicaCluster(ConsensusLog log, ReplicaOptions options, ILogger errors)
        : base(new Timing(options))
    {
        AuditTrail = _log = log;
        Logger = errors;
        _electionTimeout = TimeoutOf(options);
    }

    protected override ILogger Logger { get; }

    /// <summary>Ends with this replica's leadership. Ended if it does not lead, or has committed no entry of its term yet.</summary>
    public new CancellationToken LeadershipToken
    {
        get
        {
            try
            {
                return base.LeadershipToken;
            }
            catch (UnreachableException)
            {
                // DotNext has failed, which ClusterErrors reports. A candidate that stops while it writes its vote also looks like that.
                return new CancellationToken(canceled: true);
            }
        }
    }

    public bool IsLeading => !LeadershipToken.IsCancellationRequested;

    /// <summary>Whether this replica leads, or will as soon as the first entry of its term is committed.</summary>
    public bool IsElected
    {
        get
        {
            try
            {
                return Leader is { IsRemote: false } && !ConsensusToken.IsCancellationRequested;
            }
            catch (UnreachableException)
            {
                // As for LeadershipToken.
                return false;
            }
        }
    }

    /// <summary>
    /// The other member that leads, or null. Use this instead of <c>Leader</c>: if a round ends a leadership, DotNext names the former
    /// leader until it hears the next one.
    /// </summary>
    public ClusterPeer? Followed => Leader is { IsRemote: true } leader ? leader : null;

    /// <summary>How long a candidate waits for votes.</summary>
    public static TimeSpan CandidacyTime(ReplicaOptions options) => CandidacyTimeouts * options.ElectionTimeoutMin;

    /// <summary>
    /// Gives the candidacy that begins now enough time for slow disks. DotNext would end it after an election timeout, although each voter
    /// has to sync its vote twice. Call <see cref="CandidacyBegun"/> when the votes are requested.
    /// </summary>
    public void BeginCandidacy() => Volatile.Write(ref Inside<ClusterPeer>.ElectionTimeout(this), CandidacyTimeouts * _electionTimeout);

    /// <summary>Restores the time after which this replica misses a leader.</summary>
    public void CandidacyBegun() => Volatile.Write(ref Inside<ClusterPeer>.ElectionTimeout(this), _electionTimeout);

    /// <summary>
    /// Sets for how long DotNext refuses votes after it has heard a leader, and its timer from the next time that this ends. Called at each
    /// tick, because each election restores the election timeout.
    /// </summary>
    public void MissLeaderAfter(int milliseconds)
    {
        ref int timeout = ref Inside<ClusterPeer>.ElectionTimeout(this);
        // Other values are those of a campaign that is beginning.
        if (Volatile.Read(ref timeout) is > AtOnce and var present && present <= _electionTimeout)
            Interlocked.CompareExchange(ref timeout, milliseconds, present);
    }

    /// <summary>Lets this member campaign at once.</summary>
    public async Task CampaignAsync(CancellationToken token)
    {
        // DotNext begins to wait for a leader when it leaves the standby mode.
        if (!await EnableStandbyModeAsync(token).ConfigureAwait(false))
            return;
        Volatile.Write(ref Inside<ClusterPeer>.ElectionTimeout(this), AtOnce);
        try
        {
            await RevertToNormalModeAsync(token).ConfigureAwait(false);
        }
        finally
        {
            CandidacyBegun();
        }
    }

    /// <summary>Lets this member vote although it has heard a leader.</summary>
    public void ForgetLeader() => Inside<ClusterPeer>.LastUpdated(this) = default;

    /// <summary>
    /// Lets this member refuse votes for an election timeout after it has heard a leader, or a majority has confirmed it as one. DotNext
    /// does so after its own rounds and requests.
    /// </summary>
    public void Confirmed(TimeSpan ago) => Timestamp.VolatileWrite(ref Inside<ClusterPeer>.LastUpdated(this), new Timestamp() - ago);

    /// <summary>Adds and removes members to match a membership. DotNext knows only voters.</summary>
    public async Task FollowAsync(Membership membership, Func<Member, ClusterPeer> connect, CancellationToken token)
    {
        ConfigurationChangeScope change = await ChangeConfigurationAsync(token).ConfigureAwait(false);
        await using (change.ConfigureAwait(false))
        {
            foreach (ClusterPeer peer in change.Members.Values)
            {
                if (!membership.IsVoter(peer.Member.Id))
                    change.MarkAsRemoved(peer);
            }
            foreach (Member member in membership.Members.Where(m => m.Role == MemberRole.Voter))
            {
                if (!change.Members.ContainsKey(member.Id.ToClusterId()))
                    change.MarkAsAdded(connect(member));
            }
        }
    }

    /// <summary>Adds a member, or gives it another role.</summary>
    /// <param name="receiver">Must have received the log before that.</param>
    public async Task<bool> AddAsync(Member member, ClusterPeer receiver, MembershipInLog members, CancellationToken token) =>
        await AddMemberAsync(receiver, CatchUpRounds, members, _ => member, token).ConfigureAwait(false);

    /// <param name="leader">This replica. DotNext looks up an id among the voters, but the removed member may be a learner.</param>
    public async Task<bool> RemoveAsync(Member member, MemberId leader, MembershipInLog members, CancellationToken token) =>
        await RemoveMemberAsync(leader.ToClusterId(), members, _ => member, token).ConfigureAwait(false);

    public ValueTask<bool> StepDownAsync(CancellationToken token) => ResignAsync(token);

    /// <param name="own">The end of this replica's log.</param>
    public ValueTask<Result<PreVoteResult>> PreVotedAsync(VoteRequest request, LogEnd own, CancellationToken token) =>
        PreVoteAsync(
            SenderOf(request, own), (long)request.Term.Value, (long)request.LastIndex.Value, (long)request.LastTerm.Value, 0, token);

    /// <param name="own">The end of this replica's log.</param>
    public async ValueTask<Result<bool>> VotedAsync(VoteRequest request, LogEnd own, CancellationToken token)
    {
        _log.Candidate.Value = request.From;
        return await VoteAsync(
            SenderOf(request, own), (long)request.Term.Value, (long)request.LastIndex.Value, (long)request.LastTerm.Value, 0, token)
            .ConfigureAwait(false);
    }

    public ValueTask<Result<ReplicationStatus>> AppendedAsync(AppendRequest request, CancellationToken token) => AppendEntriesAsync(
        request.From.ToClusterId(), (long)request.Term.Value, new LogEntryProducer<StoredEntry>(new StoredEntries(request.Entries)),
        (long)request.PreviousIndex.Value, (long)request.PreviousTerm.Value, (long)request.Commit.Value, 0, token);

    public ValueTask<Result<HeartbeatResult>> InstalledAsync(MemberId from, Term term, Snapshot snapshot, CancellationToken token) =>
        InstallSnapshotAsync(
            from.ToClusterId(), (long)term.Value, new StoredEntry(snapshot), (long)snapshot.Metadata.Index.Value, 0, token);

    /// <summary>
    /// DotNext votes only for the voters that it knows. But a candidate with a newer log may have become one in entries that this replica
    /// lacks (Raft thesis, section 4.1), so DotNext gets the id of any voter for it. A removed member has no newer log than those who know
    /// of its removal: they refuse it, and keep their term.
    /// </summary>
    private ClusterMemberId SenderOf(VoteRequest request, LogEnd own)
    {
        bool isNewer = new LogEnd(request.LastIndex, request.LastTerm).IsNewerThan(own);
        ClusterPeer? standIn = isNewer ? Members.FirstOrDefault() : null;
        return (standIn?.Member.Id ?? request.From).ToClusterId();
    }

    private static int TimeoutOf(ReplicaOptions options) => (int)(options.LibraryTimeout ?? options.ElectionTimeoutMin).TotalMilliseconds;

    /// <summary>DotNext has no options for these.</summary>
    private static class Inside<TMember>
        where TMember : class, IRaftClusterMember, IDisposable
    {
        [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "electionTimeout")]
        public static extern ref int ElectionTimeout(RaftCluster<TMember> cluster);

        [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "lastUpdated")]
        public static extern ref Timestamp LastUpdated(RaftCluster<TMember> cluster);
    }

    private sealed class Timing : IClusterMemberConfiguration
    {
        public Timing(ReplicaOptions options)
        {
            // DotNext also refuses votes for this time. If it were random, the first candidate would often ask too early, and
            // the election would take as long as the longest timeout instead of the shortest. So the random part follows later, in
            // DotNextReplica.FindCampaignTime.
            int timeout = TimeoutOf(options);
            ElectionTimeout = new ElectionTimeout { LowerValue = timeout, UpperValue = timeout };
        }

        /// <summary>
        /// The time between two rounds without a reason, in election timeouts. <see cref="DotNextReplica"/> sends heartbeats itself.
        /// </summary>
        public double HeartbeatThreshold => 100;

        public ElectionTimeout ElectionTimeout { get; }

        public bool Standby => false;

        /// <summary>DotNext's lease is not safe across restarts.</summary>
        public bool IsLeaderLeaseEnabled => false;
    }
}
