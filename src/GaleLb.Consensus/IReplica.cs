using System.Collections.Immutable;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <summary>
/// The consensus engine, as the rest of the program uses it. An engine keeps the log, elects a leader and applies committed
/// entries to the <see cref="IReplicatedStateMachine"/> that it was opened with. Thread-safe.
/// </summary>
public interface IReplica : ILeadership, IAsyncDisposable
{
    MemberId Self { get; }

    /// <summary>The last membership in the log. Cheaper than <see cref="IStatusSource.Status"/>.</summary>
    Membership Membership { get; }

    /// <summary>The first entries of the log, committed or not. Empty if a snapshot has replaced them.</summary>
    ImmutableArray<Entry> FirstEntries { get; }

    /// <summary>Returns all entries after an index, committed or not; null if the log no longer has that index, or not yet.</summary>
    ImmutableArray<Entry>? EntriesAfter(LogIndex index);

    /// <summary>The longest time in which a member that hears no leader starts an election.</summary>
    TimeSpan ElectionTimeoutMax { get; }

    /// <summary>
    /// How long ago this replica last confirmed a leader of an earlier term than <paramref name="term"/>; null if that is unknown, or may
    /// still happen.
    /// </summary>
    TimeSpan? SinceLeaderBefore(Term term);

    /// <summary>
    /// How long ago this replica, the leader of <paramref name="term"/>, sent the newest messages that a quorum has answered. So it led at
    /// that moment. Null if it does not lead in that term, or if that is unknown.
    /// </summary>
    TimeSpan? SinceConfirmed(Term term);

    /// <summary>A counter for the watchdog. While the engine works, it grows within a quarter of a second after each read.</summary>
    long Turns { get; }

    /// <summary>Completes with a message for the operator if the process must end.</summary>
    Task<string> Fatal { get; }

    /// <summary>Takes part in the cluster from now on. Called once.</summary>
    void Start(IPeerTransport transport, IReplicaObserver observer);

    /// <summary>Handles a message of another member. Returns false if it was dropped because too many wait.</summary>
    bool Receive(Message message);

    /// <summary>Handles what another replica reports about itself. Called for each connection, and whenever the report changes.</summary>
    void Introduced(PeerIntroduction peer);

    /// <summary>Handles that a replica runs but denies access or fails in TLS, so that it may have a cluster. Called each time.</summary>
    /// <param name="reason">A sentence for the operator, which begins with the address.</param>
    void Refused(string address, string reason);

    /// <summary>Proposes a command and completes once it is applied here. Only the leader accepts one.</summary>
    Task<ProposalResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation);

    /// <summary>As <see cref="ProposeAsync"/>, but may use the space that full disks have left in their logs.</summary>
    Task<ProposalResult> ProposeReservedAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation);

    /// <summary>Whether this replica's log ends before an entry, or has another one at its index.</summary>
    bool Lacks(LogMark entry);

    /// <summary>Completes once this replica has applied everything that was committed when the call was made (ReadIndex).</summary>
    Task<ReadResult> ReadBarrierAsync(CancellationToken cancellation);

    /// <summary>Proposes a new configuration, which differs from the current one in a single member.</summary>
    Task<ProposalResult> ChangeMembershipAsync(Func<Membership, Membership> change, CancellationToken cancellation);
}

public enum ProposalOutcome : byte
{
    Committed,
    NotLeader,
    Busy,
    MembershipChangePending,

    /// <summary>Leadership has changed, so the proposal may or may not be committed. Repeat it with the same idempotency key.</summary>
    Unknown,
}

/// <summary>The result of a proposal. <paramref name="Answer"/> is the response of the state machine; empty unless committed.</summary>
public readonly record struct ProposalResult(ProposalOutcome Outcome, LogIndex Index, MemberId Leader, ReadOnlyMemory<byte> Answer);

/// <summary>
/// The result of a read barrier. <paramref name="Index"/> is null if no leader confirmed it, or if this replica did not catch up in time.
/// </summary>
public readonly record struct ReadResult(LogIndex? Index);
