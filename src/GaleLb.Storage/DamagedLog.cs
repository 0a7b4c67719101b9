using GaleLb.State.Log;

namespace GaleLb.Storage;

/// <summary>
/// Renames a damaged log with its snapshots, and starts an empty one with the same id, term and vote. A crash during any step
/// leaves a log that is again recognized as damaged or incomplete. Only the last damaged log is kept: repeated damage must not fill
/// the disk, or the replica has no space for its new log.
/// </summary>
internal static class DamagedLog
{
    private const string Prefix = "damaged-";

    /// <summary>
    /// Whether the log or a snapshot is damaged, which other members can replace. They cannot replace the identity, term or vote.
    /// </summary>
    public static bool Concerns(StorageException failure) =>
        failure is { Fault: StorageFault.Damaged, File: { } file }
        && (WalFormat.TryParseSegmentName(file, out _) || SnapshotFile.IsSnapshot(file));

    public static void SetAside(IDisk disk, StoreOptions options, MemberId self)
    {
        foreach (string earlier in disk.List().Where(f => f.StartsWith(Prefix, StringComparison.Ordinal)))
            disk.Execute(DiskOperation.Delete(earlier));
        Replace(disk, options, self, file => DiskOperation.Rename(file, $"{Prefix}1-{file}"));
    }

    /// <param name="remove">Returns the operation that takes a segment or snapshot out of use.</param>
    public static void Replace(IDisk disk, StoreOptions options, MemberId self, Func<string, DiskOperation> remove)
    {
        List<DiskOperation> operations = [];
        IncompleteFile.Create(LogLoss.Certain, operations);
        operations.Add(DiskOperation.Delete(DurableWatermark.Name));
        foreach (string file in disk.List())
        {
            if (WalFormat.TryParseSegmentName(file, out _) || SnapshotFile.IsSnapshot(file))
                operations.Add(remove(file));
        }

        operations.Add(DiskOperation.SyncDirectory());
        WalFormat.Create(self, options.SegmentBytes, operations);
        operations.Add(DiskOperation.SyncDirectory());
        foreach (DiskOperation operation in operations)
            disk.Execute(operation);
    }
}
