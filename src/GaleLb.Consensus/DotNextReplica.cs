using System.Collections.Immutable;
using DotNext.Net.Cluster.Consensus.Raft;
using GaleLb.Consensus.Bootstrapping;
using GaleLb.Consensus.Log;
using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Consensus;

/// <summary>
/// The consensus engine based on DotNext's Raft. It keeps its log in the data directory and sends its messages over the links between
/// replicas. So a replica that the others refuse can neither vote nor append entries.
/// </summary>
public sealed partial class DotNextReplica : IReplica
{
    /// <summary>How much memory proposals may take while they wait for slow disks. Further ones are refused as busy.</summary>
    internal const long ProposedBytesMax = 64 << 20;

    /// <summary>What a waiting proposal takes besides its command.</summary>
    private const int ProposalOverheadBytes = 1024;

    /// <summary>Enough for the first command, also after many elections.</summary>
    private const ulong FirstEntriesMax = 256;

    private readonly ReplicaOptions _options;
    private readonly IDisk _disk;
    private readonly DurableLog _log;
    private readonly ConsensusLog _consensusLog;
    private readonly ReplicaCluster _cluster;
    private readonly Applier _applier;
    private readonly MembershipInLog _members;
    private readonly ObserverReplication _observers;
    private readonly BootstrapPolicy _bootstrapping;
    private readonly VacantMembers _vacantMembers = new();
    private readonly Relay _observer = new();
    private readonly TaskCompletionSource<string> _fatal = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _changing = new(1);
    private readonly TimeProvider _time;
    private readonly IReplicaRandomness _jitter;
    private readonly long _started;

    /// <summary>For requests from other members.</summary>
    private readonly SharedTimeout _timeout;
    private volatile PeerCalls? _calls;
    private Ballot? _ballot;
    private Term _heardTerm;
    private Membership _inForce = Membership.Empty;
    private CancellationTokenSource _interruption = new();
    private long _yieldsUntil;
    private long _proposedBytes;
    private string _bootstrapReason = "";
    private Task _periodicWork = Task.CompletedTask;
    private bool _disposed;

    private DotNextReplica(
        ReplicaOptions options, IDisk disk, IReplicatedStateMachine machine, TimeProvider time, IReplicaRandomness randomness)
    {
        _options = options;
        _time = time;
        _jitter = randomness;
        _started = time.GetTimestamp();
        _timeout = new SharedTimeout(VoteTimeout);
        _reads = new ReadRounds(AskForConfirmations);
        _disk = disk;
        _log = DurableLog.Open(disk, options, time, randomness.NewMemberId, _observer.Noted, Fail);
        try
        {
            Membership membership = _log.Members.Membership;
            options.CheckAddress(Self, membership);
            _applier = new Applier(_log, machine, options, _observer, _vacantMembers, time, Fail);
            _consensusLog = new ConsensusLog(_log, _applier, Path.Combine(disk.Location, "dotnext")) { Campaigning = BeginCandidacy };
        }
        catch
        {
            _log.Dispose();
            throw;
        }

        // An earlier process may have confirmed leaders until now.
        _contacts = new LeaderContacts(Term, Term, TimeSpan.Zero, TimeSpan.Zero);
        _members = new MembershipInLog(_log);
        _observers = new ObserverReplication(
            _log, _applier, member => new ClusterPeer(member, this), options.Tick * options.Raft.HeartbeatTicks, time);
        _cluster = new ReplicaCluster(_consensusLog, options, new ClusterErrors(_observer.Noted, FailUnlessStopping));
        FollowEarlyTimeout();
        _bootstrapping = new BootstrapPolicy(Self, options.Address, options.Addresses, options.Bootstrap, randomness.NewMemberId);
    }

    public MemberId Self => _log.Self;

    public TimeSpan ElectionTimeoutMax => _options.ElectionTimeoutMax;

    public ImmutableArray<Entry> FirstEntries => _log.ReadAfter(LogIndex.Zero, new LogIndex(FirstEntriesMax))?.Entries ?? [];

    public long Turns => _applier.Turns;

    public Task<string> Fatal => _fatal.Task;

    /// <summary>The result of recovering from disk.</summary>
    public RecoveryReport Recovery => _log.Report;

    internal PeerCalls Calls => _calls ?? throw new InvalidOperationException("The replica has not been started.");

    internal TimeProvider Time => _time;

    internal Term Term => _log.HardState.Term;

    internal ReplicaCluster Cluster => _cluster;

    internal DurableLog Log => _log;

    internal LogIndex Committed => _applier.Committed;

    internal TimeSpan TickTime => _options.Tick;

    internal LogLoss Loss => _log.Loss;

    internal RaftOptions Limits => _options.Raft;

    internal TimeSpan RequestTimeout => _options.RequestTimeout ?? _options.ElectionTimeoutMax;

    internal TimeSpan PreVoteTimeout => _options.ElectionTimeoutMin;

    /// <summary>
    /// A vote is answered only when it is on disk. Slightly shorter than a candidacy, so that its result is known in time.
    /// </summary>
    internal TimeSpan VoteTimeout => ReplicaCluster.CandidacyTime(_options) * 0.9;

    /// <summary>An election has ended by then: each member has been asked and has answered, or its time is over.</summary>
    internal TimeSpan ElectionTimeMax => VoteTimeout + _options.ElectionTimeoutMax;

    /// <summary>Whether this replica may become leader. It may not before it uses the newest membership.</summary>
    internal bool MayCampaign => MayLead && IsMembershipInForce;

    /// <summary>This replica has given up leadership, so that another one gets it.</summary>
    internal bool IsYielding => Now < Volatile.Read(ref _yieldsUntil);

    /// <summary>
    /// Whether votes and confirmations are counted among the members of the newest membership in the log (Raft thesis, section 4.1).
    /// </summary>
    internal bool IsMembershipInForce => _log.Members.Membership.Equals(_inForce);

    /// <summary>Milliseconds since this replica was opened.</summary>
    internal long Now => (long)_time.GetElapsedTime(_started).TotalMilliseconds;

    /// <summary>Recovers from <paramref name="disk"/>, which the replica then owns, and restores the newest snapshot.</summary>
    /// <exception cref="StorageException">The directory cannot be used; the message is for the operator.</exception>
    /// <exception cref="InvalidDataException">The state machine cannot read the snapshot.</exception>
    public static DotNextReplica Open(
        ReplicaOptions options, IDisk disk, IReplicatedStateMachine machine, TimeProvider time, IReplicaRandomness randomness)
    {
        try
        {
            DotNextReplica replica = new(options, disk, machine, time, randomness);
            replica._log.Start();
            return replica;
        }
        catch
        {
            disk.Dispose();
            throw;
        }
    }

    public void Start(IPeerTransport transport, IReplicaObserver observer)
    {
        _observer.Follow(observer);
        _awaitsLogsUntil = Now + (long)_options.NewerLogWait.TotalMilliseconds;
        _calls = new PeerCalls(transport, _time);
        foreach (string note in Recovery.Notes(Loss))
            observer.Noted(note);
        _applier.Start();
        _periodicWork = Task.Run(() => RunPeriodicWorkAsync(isFirst: true));
        StartTicks();
    }

    public Task<ProposalResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation) =>
        _cluster.IsLeading && NeedsFullDisk
            ? Task.FromResult(Unsuccessful(ProposalOutcome.Busy))
            : ProposeReservedAsync(command, cancellation);

    public async Task<ProposalResult> ProposeReservedAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation)
    {
        // Read the term before checking for leadership. If the term changes in the meantime, the log rejects the entry.
        long term = (long)Term.Value;
        if (!_cluster.IsLeading)
            return Unsuccessful(ProposalOutcome.NotLeader);
        if (_log.DiskBlocked || Volatile.Read(ref _proposedBytes) >= ProposedBytesMax)
            return Unsuccessful(ProposalOutcome.Busy);
        ProposedEntry entry = new(term, command);
        if (!TryAccept(entry))
            return Unsuccessful(ProposalOutcome.NotLeader);
        _ = ReplicateAsync(entry, command.Length + ProposalOverheadBytes);
        return await entry.Completion.Task.WaitAsync(cancellation);
    }

    public async Task<ProposalResult> ChangeMembershipAsync(Func<Membership, Membership> change, CancellationToken cancellation)
    {
        if (!_cluster.IsLeading)
            return Unsuccessful(ProposalOutcome.NotLeader);
        // The engine waits for this change, so it must not wait for the thread of the caller.
        SynchronizationContext.SetSynchronizationContext(null);
        // Wait for the turn first, so that the interrupted change cannot start again before this one.
        Task turn = _changing.WaitAsync(cancellation);
        await Interlocked.Exchange(ref _interruption, new CancellationTokenSource()).CancelAsync();
        await turn;
        try
        {
            return await ChangeMemberAsync(change, cancellation);
        }
        catch (NotLeaderException)
        {
            return Unsuccessful(ProposalOutcome.Unknown);
        }
        finally
        {
            _changing.Release();
        }
    }

    public ImmutableArray<Entry>? EntriesAfter(LogIndex index) => _log.ReadAfter(index, new LogIndex(ulong.MaxValue))?.Entries;

    public void Introduced(PeerIntroduction peer)
    {
        _introduced[peer.Address] = peer;
        lock (_bootstrapping)
            _bootstrapping.Introduced(peer);
        lock (_vacantMembers)
            _vacantMembers.Introduced(peer);
    }

    public void Refused(string address, string reason)
    {
        lock (_bootstrapping)
            _bootstrapping.Refused(address, reason, TimeSpan.FromMilliseconds(Now));
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, true))
            return;
        await _stop.CancelAsync();
        if (_timer is not null)
            await _timer.DisposeAsync();
        Task periodicWork;
        lock (_ticking)
            periodicWork = _periodicWork;
        _timeout.Dispose();
        await periodicWork.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _changingMembers.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _cluster.DisposeAsync();
        await Task.Run(() =>
        {
            _applier.Dispose();
            _log.Dispose();
        });
        try
        {
            await _consensusLog.DisposeAsync();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _observer.Noted($"The files in {_disk.Location}/dotnext, which hold no state, could not be closed: {e.Message}");
        }

        _disk.Dispose();
        _stop.Dispose();
    }

    /// <summary>Whether the newest membership lacks a replica, and is not committed yet.</summary>
    internal bool IsBeingRemoved(MemberId member)
    {
        (Membership membership, LogIndex index) = _log.Members;
        return index > _applier.Committed && membership.Find(member) is null;
    }

    internal bool IsLeader(ClusterPeer peer) => _cluster.Leader == peer;

    /// <summary>Returns the election to which the current request to a member belongs.</summary>
    internal Ballot BallotOf(long term, bool preVote, MemberId voter)
    {
        long campaignAt = preVote && !IsSuccessorIn(new Term((ulong)term), preVote) ? FindCampaignTime() : Now;
        lock (_gate)
        {
            if (_ballot is null || !_ballot.TryAsk(term, preVote, voter))
            {
                _ballot = new Ballot(term, preVote, _inForce, preVote || _ballot is not { IsPreVote: true } ? null : _ballot, campaignAt);
                _ballot.TryAsk(term, preVote, voter);
            }

            return _ballot;
        }
    }

    /// <summary>Called when the votes are requested.</summary>
    internal void CandidacyBegun() => _cluster.CandidacyBegun();

    /// <summary>
    /// Remembers a term that another member knows. The next candidacy begins after it, because members refuse earlier terms.
    /// </summary>
    internal void Heard(Term term)
    {
        lock (_gate)
        {
            if (term > _heardTerm)
                _heardTerm = term;
        }
    }

    private Term BeginCandidacy()
    {
        _cluster.BeginCandidacy();
        lock (_gate)
        {
            if (Term == _succeeds.Of && _heardTerm > _succeeds.Of)
                _succeeds.In = _heardTerm.Next();
            return _heardTerm;
        }
    }

    /// <summary>
    /// Waits until a time that differs between the members, so that they do not ask for votes together. Returns false as soon as this
    /// replica hears a leader or votes for another candidate.
    /// </summary>
    internal async Task<bool> MayStillCampaignAsync(Term term, long at, CancellationToken token)
    {
        long heardAt = Volatile.Read(ref _heardAt);
        for (long rest = at - Now; rest > 0; rest = at - Now)
        {
            TimeSpan pause = TimeSpan.FromMilliseconds(Math.Min(rest, _options.Tick.TotalMilliseconds));
            await Task.Delay(pause, _time, token);
            if (Volatile.Read(ref _heardAt) != heardAt || Term != term)
                return false;
        }

        return true;
    }

    private async Task ReplicateAsync(ProposedEntry entry, long bytes)
    {
        Interlocked.Add(ref _proposedBytes, bytes);
        try
        {
            await _cluster.ReplicateAsync(entry, _stop.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (IsTransient(e))
        {
            // An entry in the log may still be committed. Its proposal ends when an entry with the same index is applied, or some time
            // after an election.
            if (!entry.IsAppended)
                entry.Completion.TrySetResult(Unsuccessful(ProposalOutcome.NotLeader));
        }
        catch (Exception e)
        {
            entry.Completion.TrySetException(e);
        }
        finally
        {
            Interlocked.Add(ref _proposedBytes, -bytes);
        }
    }

    /// <summary>Changes one member. A new one becomes a learner. <see cref="UpdateMembershipAsync"/> makes it a voter later.</summary>
    private async Task<ProposalResult> ChangeMemberAsync(Func<Membership, Membership?> change, CancellationToken cancellation)
    {
        while (!IsMembershipInForce)
            await Task.Delay(_options.Tick, _time, cancellation);
        Membership present = _log.Members.Membership, next = change(present) ?? present;
        Member? changed = next.Members.FirstOrDefault(m => !present.Members.Contains(m));
        Member? removed = present.Members.FirstOrDefault(m => next.Find(m.Id) is null);
        if ((changed ?? removed) is null)
            return Unsuccessful(ProposalOutcome.MembershipChangePending); // Another request was faster.
        if (changed is not null)
        {
            // A learner receives the log later, so DotNext need not wait for anyone but this replica.
            using ClusterPeer receiver = new(
                changed.Role == MemberRole.Voter ? changed : new Member(Self, _options.Address, MemberRole.Voter), this)
            {
                IsCatchingUp = true,
            };
            return Changed(await _cluster.AddAsync(changed, receiver, _members, cancellation));
        }

        if (removed!.Id != Self)
            return Changed(await _cluster.RemoveAsync(removed, Self, _members, cancellation));

        // Another leader must remove this replica.
        await YieldAsync(cancellation);
        return Unsuccessful(ProposalOutcome.NotLeader);
    }

    private ProposalResult Changed(bool isChanged) => isChanged
        ? new ProposalResult(ProposalOutcome.Committed, _log.Members.Index, Self, default)
        : Unsuccessful(ProposalOutcome.Unknown);

    private ProposalResult Unsuccessful(ProposalOutcome outcome) =>
        new(outcome, LogIndex.Zero, _cluster.IsLeading ? Self : _cluster.Followed?.Member.Id ?? MemberId.None, default);

    /// <summary>Whether an error is the normal result of a change of leader, a lost connection or a stop.</summary>
    private static bool IsTransient(Exception e) =>
        e is OperationCanceledException or ObjectDisposedException or IOException or RaftProtocolException or LeaderOperationException;

    private void FailUnlessStopping(string reason)
    {
        if (!Volatile.Read(ref _disposed))
            Fail(reason);
    }

    private void Fail(string reason) => _fatal.TrySetResult(reason);

    /// <summary>Forwards to the observer, which is known only when the replica starts.</summary>
    private sealed class Relay : IReplicaObserver
    {
        private volatile IReplicaObserver? _observer;

        public void Follow(IReplicaObserver observer) => _observer = observer;

        public void Applied(LogIndex index) => _observer?.Applied(index);

        public void Noted(string text) => _observer?.Noted(text);
    }
}
