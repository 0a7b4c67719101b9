namespace GaleLb.Consensus;

/// <summary>Limits and timeouts of a member, in ticks, entries and bytes.</summary>
public sealed record RaftOptions
{
    public int HeartbeatTicks { get; init; } = 5;

    /// <summary>The minimum election timeout. The actual one is random, and less than twice as long.</summary>
    public int ElectionTicks { get; init; } = 30;

    public int AppendBytesMax { get; init; } = 1 << 20;
    public int SnapshotChunkBytes { get; init; } = 256 << 10;
    public long SnapshotBytesMax { get; init; } = 1L << 30;
}
