using System.Collections.Immutable;

namespace GaleLb.Raft;

/// <summary>Whether a member has lost entries that it acknowledged (docs/decisions/0009). The values are part of a file format.</summary>
public enum LogLoss : byte
{
    /// <summary>No entries are lost.</summary>
    None = 0,

    /// <summary>The last write is damaged. It may have been acknowledged, or it may never have finished.</summary>
    Possible = 1,

    /// <summary>Entries are lost.</summary>
    Certain = 2,
}

/// <summary>The data with which a member starts, as read from disk.</summary>
public sealed record RaftRecovery
{
    public HardState HardState { get; init; }
    public SnapshotMetadata? Snapshot { get; init; }

    /// <summary>The log after the snapshot, without gaps.</summary>
    public ImmutableArray<Entry> Entries { get; init; } = [];

    /// <summary>
    /// Whether entries that this member acknowledged are missing, for example because its disk was damaged. Term and vote are intact. The
    /// caller keeps this value across restarts until the log is complete again.
    /// </summary>
    public LogLoss Loss { get; init; }
}
