using System.Collections.Immutable;
using GaleLb.State.Log;

namespace GaleLb.Storage;

/// <summary>The data with which a member starts, as read from disk.</summary>
public sealed record RaftRecovery
{
    public HardState HardState { get; init; }

    /// <summary>The log after the snapshot, without gaps.</summary>
    public ImmutableArray<Entry> Entries { get; init; } = [];

    /// <summary>
    /// Whether entries that this member acknowledged are missing, for example because its disk was damaged. Term and vote are intact. The
    /// caller keeps this value across restarts until the log is complete again.
    /// </summary>
    public LogLoss Loss { get; init; }
}
