using System.Collections.Immutable;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Wire;

/// <summary>
/// A message between members. The types are named after the RPCs of the thesis. Requests and responses are separate messages, and any of
/// them can be lost. <paramref name="Term"/> is the sender's term; in a pre-vote, it is the term of the planned election.
/// </summary>
public abstract record Message(MemberId From, MemberId To, Term Term)
{
    /// <summary>Part of responses and of <see cref="ReadIndexRequest"/>; null in other messages.</summary>
    public SenderState? Sender { get; init; }
}

/// <summary>What a leader or candidate needs to know of another member.</summary>
/// <param name="Committed">The last entry that it knows to be committed.</param>
/// <param name="IsIncomplete">Whether it has lost entries, or may have.</param>
public readonly record struct SenderState(LogMark Committed, bool IsIncomplete, bool IsDiskFull)
{
    /// <summary>The last entry that it has applied.</summary>
    public LogIndex Applied { get; init; }

    /// <inheritdoc cref="Handicaps.FailingCalls"/>
    public bool HasFailingCalls { get; init; }
}

/// <summary>
/// Requests a vote (thesis §3.4) or a pre-vote (§9.6). With <paramref name="Transfer"/>, the leader itself requested the election
/// (§3.10), so members vote although they have a leader.
/// </summary>
public sealed record VoteRequest(
    MemberId From, MemberId To, Term Term, bool PreVote, LogIndex LastIndex, Term LastTerm, bool Transfer) : Message(From, To, Term);

/// <summary>
/// The response to a <see cref="VoteRequest"/> with the same <paramref name="PreVote"/>. A refusal has the sender's own term. With
/// <paramref name="InDoubt"/>, the voter may have lost entries that it acknowledged (<see cref="LogLoss.Possible"/>).
/// </summary>
public sealed record VoteResponse(MemberId From, MemberId To, Term Term, bool PreVote, bool Granted, bool InDoubt = false)
    : Message(From, To, Term);

/// <summary>
/// Replicates entries (thesis §3.5). <paramref name="PreviousIndex"/> and <paramref name="PreviousTerm"/> identify the entry before
/// <paramref name="Entries"/>. Without entries, the message checks whether the logs match, or advances <paramref name="Commit"/>.
/// </summary>
public sealed record AppendRequest(
    MemberId From, MemberId To, Term Term, LogIndex PreviousIndex, Term PreviousTerm, ImmutableArray<Entry> Entries, LogIndex Commit,
    uint PreviousDigest = 0) : Message(From, To, Term)
{
    public LogMark Previous => new(PreviousIndex, PreviousTerm, PreviousDigest);
}

/// <summary>
/// The response to an <see cref="AppendRequest"/>. If accepted, <paramref name="Index"/> is the last index that is known to match and is
/// durable on the follower. If rejected, it is the request's previous index, and the hint is the last entry at which the logs may match.
/// </summary>
public sealed record AppendResponse(
    MemberId From, MemberId To, Term Term, bool Accepted, LogIndex Index, LogIndex HintIndex, Term HintTerm) : Message(From, To, Term);

/// <summary>
/// One chunk of the leader's snapshot (thesis §5.4). It starts at <paramref name="Offset"/>; the snapshot has
/// <paramref name="TotalBytes"/>.
/// </summary>
public sealed record SnapshotChunk(
    MemberId From, MemberId To, Term Term, SnapshotMetadata Metadata, long Offset, long TotalBytes, ReadOnlyMemory<byte> Bytes)
    : Message(From, To, Term)
{
    /// <summary><see cref="Snapshot.EarlierDigests"/> in the chunk with the last byte; empty in the others.</summary>
    public ImmutableArray<uint> EarlierDigests { get; init; } = [];
}

/// <summary>
/// Confirms the received part of the snapshot at <paramref name="Index"/>. The next chunk must start at <paramref name="NextOffset"/>.
/// </summary>
public sealed record SnapshotChunkResponse(MemberId From, MemberId To, Term Term, LogIndex Index, long NextOffset)
    : Message(From, To, Term);

/// <summary>A read that a follower forwards to the leader. It asks for the index at which the read can be answered.</summary>
public sealed record ReadIndexRequest(MemberId From, MemberId To, Term Term, ulong Token) : Message(From, To, Term);

/// <summary>
/// The response to a <see cref="ReadIndexRequest"/>. <paramref name="Index"/> is null if the read failed, for example because the receiver
/// is not the leader.
/// </summary>
public sealed record ReadIndexResponse(MemberId From, MemberId To, Term Term, ulong Token, LogIndex? Index) : Message(From, To, Term);

/// <summary>Asks a member with a complete log to start an election at once (thesis §3.10).</summary>
public sealed record TimeoutNow(MemberId From, MemberId To, Term Term) : Message(From, To, Term);

/// <summary>Tells a member that the leader's log lacks the entry that the member has reported as committed.</summary>
/// <param name="SetAside">Whether the member is to give up its log now.</param>
public sealed record Contradiction(MemberId From, MemberId To, Term Term, LogMark Committed, bool SetAside) : Message(From, To, Term);

/// <summary>
/// Wraps every message between members. A request and its response have the same <paramref name="Call"/>, so that a late response is not
/// assigned to another request.
/// </summary>
public sealed record CalledMessage(MemberId From, MemberId To, Term Term, ulong Call, bool IsAnswer, Message Body)
    : Message(From, To, Term)
{
    /// <summary>Whether it is large, or must stay behind a large message. Other messages may overtake it. This is not sent.</summary>
    public bool IsBulk { get; init; }
}
