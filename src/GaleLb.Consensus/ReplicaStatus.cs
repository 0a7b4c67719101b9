using System.Collections.Immutable;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <summary>
/// This replica's role and progress in the cluster. <paramref name="LeaderContact"/> is false after an election timeout without a message
/// from the leader or, on the leader itself, from a quorum. <paramref name="Loss"/> tells whether a damaged disk lost entries that this
/// replica had acknowledged. Its vote is then restricted until the others have replaced them (docs/decisions/0009).
/// </summary>
public sealed record ReplicaStatus(
    MemberId Self, RaftRole Role, Term Term, MemberId Leader, LogIndex FirstIndex, LogIndex LastIndex, LogIndex CommitIndex,
    LogIndex AppliedIndex, LogIndex SnapshotIndex, Membership Membership, ImmutableArray<MemberProgress> Progress,
    bool LeaderContact, bool DirectoryEmpty, BootstrapStatus Bootstrap, LogLoss Loss = LogLoss.None)
{
    /// <summary>
    /// Why the data directory takes no writes, such as a full or stalled disk; null while it does. The replica may then fall behind the
    /// others.
    /// </summary>
    public string? DiskFailure { get; init; }

    /// <summary>Whether the disk is full, but the log still has room for elections and addresses.</summary>
    public bool UsesReserve { get; init; }

    /// <summary>The term of the entry at <see cref="LastIndex"/>.</summary>
    public Term LastTerm { get; init; }

    public LogEnd End => new(LastIndex, LastTerm);

    /// <summary>The last entry that this or an earlier process has seen committed.</summary>
    public LogMark Committed { get; init; }

    public LogHistory History { get; init; }

    /// <summary>Whether this replica's state is not the cluster's.</summary>
    public bool IsContradicted => History is LogHistory.Contradicted or LogHistory.MustBeSetAside;

    /// <summary>
    /// Returns the best next leader: of the other voters that respond, the one with the least handicaps, and then with the longest log.
    /// One that still needs a snapshot comes last. Returns null if none responds, or if this replica does not lead.
    /// </summary>
    public MemberProgress? FindSuccessor() => Progress
        .Where(member => member.Id != Self && member.RecentlyActive && Membership.IsVoter(member.Id))
        .OrderBy(member => (member.Snapshotting, member.Handicaps)).ThenByDescending(member => member.Match).FirstOrDefault();
}

/// <summary>How the committed entries of a replica relate to those of others. They differ only after disks went back in time.</summary>
public enum LogHistory : byte
{
    /// <summary>No difference is known.</summary>
    Common,

    /// <summary>There is no leader, and a voter has committed entries that this replica lacks, although its log is not newer.</summary>
    Disputed,

    /// <summary>The last leader lacks entries that are committed here.</summary>
    Contradicted,

    /// <summary>That leader has just ordered the repair: the owner stops the engine, and opens it again without the log.</summary>
    MustBeSetAside,
}

/// <summary>The last entry of a log.</summary>
public readonly record struct LogEnd(LogIndex Index, Term Term)
{
    /// <summary>Whether this log is more up to date than another one (Raft thesis, section 3.6.1).</summary>
    public bool IsNewerThan(LogEnd other) => Term == other.Term ? Index > other.Index : Term > other.Term;
}

/// <summary>When a replica last confirmed leaders, on its own clock. A leader counts as heard by itself while it leads.</summary>
/// <param name="Term">The replica's term. It confirms no leader of an earlier one any more.</param>
/// <param name="LeaderTerm">The term of the last leader that it heard.</param>
/// <param name="LeaderAt">When that was. Before any leader was heard: the start of the replica.</param>
/// <param name="EarlierAt">When it last heard a leader of an earlier term than <paramref name="LeaderTerm"/>.</param>
public sealed record LeaderContacts(Term Term, Term LeaderTerm, TimeSpan LeaderAt, TimeSpan EarlierAt)
{
    /// <summary>
    /// When this replica last confirmed a leader of an earlier term than <paramref name="term"/>. Null if that may still happen, or if a
    /// later leader was heard.
    /// </summary>
    public TimeSpan? Before(Term term)
    {
        if (LeaderTerm == term)
            return EarlierAt;
        return LeaderTerm < term && Term >= term ? LeaderAt : null;
    }
}

/// <summary>Whether a replica without a cluster waits for others, and a message with the reason.</summary>
public sealed record BootstrapStatus(bool Waiting, string Reason);
