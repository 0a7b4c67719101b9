using System.Collections.Immutable;

namespace GaleLb.State.Log;

/// <summary>The kind of content that an entry has. The values are part of the WAL and wire formats.</summary>
public enum EntryKind : byte
{
    /// <summary>The first entry of a new leader, which also commits the entries of earlier terms (thesis §3.6.2).</summary>
    Empty = 0,

    /// <summary>A command for the state machine. The engine does not interpret it.</summary>
    Command = 1,

    /// <summary>A complete <see cref="Membership"/>. It applies as soon as the entry is appended (thesis §4.1).</summary>
    Membership = 2,
}

/// <summary>One entry of the replicated log. The payload never changes.</summary>
public sealed record Entry(LogIndex Index, Term Term, EntryKind Kind, ReadOnlyMemory<byte> Payload);

/// <summary>The state that must survive a crash in addition to the log: the current term, and this member's vote in it.</summary>
public readonly record struct HardState(Term Term, MemberId Vote);

/// <summary>Identifies a snapshot by the last entry that it covers, with the membership at that entry.</summary>
/// <param name="Digest">See <see cref="LogMark"/>.</param>
public sealed record SnapshotMetadata(LogIndex Index, Term Term, Membership Membership, uint Digest = 0)
{
    public LogMark Mark => new(Index, Term, Digest);
}

/// <summary>A snapshot of the state machine. The engine does not interpret <paramref name="State"/>.</summary>
public sealed record Snapshot(SnapshotMetadata Metadata, ReadOnlyMemory<byte> State)
{
    /// <summary>
    /// The digests of the entries just before the last one that the snapshot covers, oldest first. Histories are compared by them when the
    /// entries are gone. Empty in the snapshots of releases up to 0.3.0.
    /// </summary>
    public ImmutableArray<uint> EarlierDigests { get; init; } = [];

    /// <summary>Returns one of <see cref="EarlierDigests"/>; zero, which matches any digest, for another index.</summary>
    public uint EarlierDigestAt(LogIndex index)
    {
        if (index >= Metadata.Index)
            return 0;
        ulong distance = Metadata.Index.Value - index.Value;
        return distance <= (ulong)EarlierDigests.Length ? EarlierDigests[^(int)distance] : 0;
    }
}
