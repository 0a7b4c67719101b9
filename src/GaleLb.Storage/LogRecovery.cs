using System.Collections.Immutable;
using GaleLb.State.Log;

namespace GaleLb.Storage;

/// <summary>Combines the write-ahead log and the newest snapshot into one log.</summary>
internal static class LogRecovery
{
    /// <summary>
    /// Returns the entries after the snapshot. Returns false if the log ends before the snapshot or contradicts it, so that a new log must
    /// start after the snapshot. This happens if a crash interrupted the installation of a received snapshot.
    /// </summary>
    /// <exception cref="StorageException">Entries between the snapshot and the log are missing, although they were durable.</exception>
    public static bool TryContinue(IDisk disk, WalReader wal, SnapshotMetadata? snapshot, out ImmutableArray<Entry> entries)
    {
        entries = [];
        LogIndex covered = snapshot?.Index ?? LogIndex.Zero;
        if (wal.Base.Index > covered && (wal.Entries.Count == 0 || wal.Entries[0].Index > covered))
        {
            throw StorageException.Damaged(
                disk, Oldest(wal), 0, $"the log continues after a snapshot at {wal.Base.Index}, but the newest one is at {covered}");
        }

        if (wal.Entries.Count == 0)
            return wal.Base.Index == covered;
        LogIndex first = wal.Entries[0].Index;
        if (first > covered.Next())
            throw StorageException.Damaged(disk, Oldest(wal), 0, $"the log begins at {first}, but the newest snapshot ends at {covered}");
        if (wal.Entries[^1].Index < covered)
            return false;
        if (snapshot is not null && first <= covered && wal.Entries[(int)(covered.Value - first.Value)].Term != snapshot.Term)
            return false;
        entries = [.. wal.Entries.Skip((int)(covered.Next().Value - first.Value))];
        return true;
    }

    private static string Oldest(WalReader wal) => WalFormat.SegmentName(wal.Segments[0].Number);
}
