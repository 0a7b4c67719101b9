using System.Collections.Immutable;
using GaleLb.State.Log;

namespace GaleLb.Storage;

/// <summary>The content of a data directory's files, read and checked against each other. Nothing is written.</summary>
/// <param name="Snapshots">The names of the snapshot files, oldest first.</param>
/// <param name="Snapshot">The newest snapshot; null if there is none.</param>
/// <param name="Matches">Whether the log continues the snapshot. If not, a new log must start after it.</param>
/// <param name="Entries">The entries after the snapshot.</param>
internal sealed record RecoveredFiles(
    MemberId Self, HardStateFile HardState, List<string> Snapshots, Snapshot? Snapshot, WalReader Wal, bool Matches,
    ImmutableArray<Entry> Entries, LogMark Committed)
{
    /// <exception cref="StorageException">A file is damaged, missing or of a newer format, or two files contradict each other.</exception>
    public static RecoveredFiles Read(IDisk disk, MemberId self)
    {
        HardStateFile hardState = HardStateFile.Read(disk, self);
        List<string> snapshots = [.. disk.List().Where(SnapshotFile.IsSnapshot)];
        Snapshot? snapshot = snapshots.Count == 0 ? null : SnapshotFile.Read(disk, snapshots[^1], self);
        WalReader wal = new(disk, self);
        wal.Read();
        LogMark committed = DurableWatermark.Check(disk, self, wal.Tail);
        bool matches = LogRecovery.TryContinue(disk, wal, snapshot?.Metadata, out ImmutableArray<Entry> entries);
        if (!entries.IsEmpty && entries[^1].Term > hardState.State.Term)
        {
            throw StorageException.Damaged(
                disk, HardStateFile.Name, 0, $"its term {hardState.State.Term} is below the log's, {entries[^1].Term}");
        }

        return new RecoveredFiles(self, hardState, snapshots, snapshot, wal, matches, entries, committed);
    }
}
