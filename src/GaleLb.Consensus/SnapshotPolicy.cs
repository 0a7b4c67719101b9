namespace GaleLb.Consensus;

/// <summary>Decides when a snapshot is taken and how many log entries are kept after it.</summary>
public sealed record SnapshotPolicy
{
    /// <summary>The number of older entries whose digests a snapshot keeps.</summary>
    public const int ComparableEntries = 5_000;

    /// <summary>The number of applied entries after which the next snapshot is due.</summary>
    public int EntriesMax { get; init; } = 50_000;

    /// <summary>The size of applied entries after which the next snapshot is due. They stay in memory until then.</summary>
    public long BytesMax { get; init; } = 8 << 20;

    /// <summary>The time for applying entries after which the next snapshot is due. Each start spends that time again.</summary>
    public TimeSpan ReplayTimeMax { get; init; } = TimeSpan.FromMilliseconds(150);

    /// <summary>Returns the processor time of the calling thread, which a busy machine does not lengthen; null to ignore time.</summary>
    public Func<TimeSpan>? ThreadTime { get; init; }

    /// <summary>The number of older entries that stay in memory after a snapshot, for followers that are slightly behind.</summary>
    public int TrailingEntries { get; init; } = 5_000;

    /// <summary>The largest size of these entries.</summary>
    public long TrailingBytes { get; init; } = 1 << 20;

    /// <summary>Whether the next snapshot is due, after the entries since the last one.</summary>
    /// <param name="encoding">The time that the last snapshot took. A large state must not spend most of its time on snapshots.</param>
    internal bool IsDue(ReplayCost replay, TimeSpan encoding)
    {
        bool takesLong = replay.Time >= ReplayTimeMax && replay.Time >= 4 * encoding;
        return takesLong || replay.Entries >= EntriesMax || replay.Bytes >= BytesMax;
    }
}

/// <summary>The applied entries since the last snapshot: their number, their size, and the processor time that they took.</summary>
internal record struct ReplayCost(int Entries, long Bytes, TimeSpan Time);
