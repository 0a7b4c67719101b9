using System.Collections.Immutable;
using GaleLb.State.Log;

namespace GaleLb.Storage;

/// <summary>Sizes of the store, in bytes.</summary>
public sealed record StoreOptions
{
    /// <summary>The preallocated length of a WAL segment.</summary>
    public long SegmentBytes { get; init; } = 16 << 20;

    /// <summary>
    /// Whether the replica renames a damaged log and starts with an empty one, which the other members complete. Otherwise, it does not
    /// start. Use this only if there are other members.
    /// </summary>
    public bool SetDamageAside { get; init; }
}

/// <summary>What recovery found in the data directory, for log and status.</summary>
/// <param name="TruncatedBytes">The size of an incomplete batch that was removed from the end of the WAL; 0 if there was none.</param>
/// <param name="TailSuspect">
/// Whether an intact record followed the removed part. Then the disk reordered writes, or the last batch was damaged.
/// </param>
/// <param name="Damage">Why the log was renamed as damaged; null if it was not.</param>
public sealed record RecoveryReport(long TruncatedBytes, bool TailSuspect, string? Damage)
{
    /// <summary>Messages for the operator when the replica starts.</summary>
    public IEnumerable<string> Notes(LogLoss loss)
    {
        if (TruncatedBytes > 0)
        {
            yield return $"The write-ahead log ended with an incomplete write; its {TruncatedBytes} bytes were removed." +
                (TailSuspect ? " An intact record followed it: writes were reordered, or the last one is damaged." : "");
        }

        if (Damage is not null)
        {
            yield return "The log was damaged and renamed to damaged-*; this replica receives a new one from the others, and need not be "
                + $"replaced. Check its disk: {Damage}.";
        }

        if (loss == LogLoss.Certain)
        {
            yield return "This replica has lost acknowledged entries: it does not vote until it has received them from the others.";
        }
        else if (loss == LogLoss.Possible)
        {
            yield return "This replica may have lost its last acknowledged entries: until its log is complete, its vote counts only if "
                + "all voters agree.";
        }
    }
}

/// <summary>
/// The data directory of one replica: identity, hard state, write-ahead log and snapshots. Opening it recovers synchronously.
/// Later it only converts work to <see cref="DiskOperation"/>s, which the caller executes in order.
/// </summary>
public sealed class ReplicaStore
{
    private readonly HardStateFile _hardState;
    private readonly WalWriter _wal;
    private readonly List<string> _snapshots;

    private ReplicaStore(
        MemberId self, HardStateFile hardState, WalWriter wal, List<string> snapshots, Snapshot? snapshot, ImmutableArray<Entry> entries,
        LogLoss loss,
        RecoveryReport report)
    {
        Self = self;
        _hardState = hardState;
        _wal = wal;
        _snapshots = snapshots;
        Snapshot = snapshot;
        Recovery = new RaftRecovery { HardState = hardState.State, Entries = entries, Loss = loss };
        Report = report;
    }

    public MemberId Self { get; }

    /// <summary>The data with which the engine starts. Empty after <see cref="ForgetRecovery"/>.</summary>
    public RaftRecovery Recovery { get; private set; }

    /// <summary>The newest snapshot when the directory was opened. Null after <see cref="ForgetRecovery"/>.</summary>
    public Snapshot? Snapshot { get; private set; }

    public RecoveryReport Report { get; }

    /// <summary>Whether the next WAL segment should be allocated in advance.</summary>
    public bool NeedsSpare => _wal.NeedsSpare;

    /// <summary>The last entry that <see cref="WriteCommitted"/> has recorded. It may be outdated, or no longer in the log.</summary>
    public LogMark Committed => _wal.Committed;

    /// <summary>Opens a data directory. Creates its files if it is empty.</summary>
    /// <param name="newId">Creates the random id of a new directory. Called at most once.</param>
    /// <exception cref="StorageException">The directory cannot be used. The message states the reason and what to do.</exception>
    public static ReplicaStore Open(IDisk disk, StoreOptions options, Func<MemberId> newId)
    {
        IReadOnlyList<string> files = disk.List();
        if (!files.Contains(IdentityFile.Name, StringComparer.Ordinal))
            Create(disk, files, options, newId());

        MemberId self = IdentityFile.Read(disk);
        try
        {
            return Recover(disk, options, self, damage: null);
        }
        catch (StorageException failure) when (options.SetDamageAside && DamagedLog.Concerns(failure))
        {
            DamagedLog.SetAside(disk, options, self);
            return Recover(disk, options, self, failure.Finding);
        }
    }

    /// <summary>Copies a directory into an empty one. The identity is written last.</summary>
    /// <exception cref="StorageException">
    /// The directory is damaged or has no log, or the other one is not empty, or cannot be written.
    /// </exception>
    public static void Export(IDisk from, IDisk to)
    {
        const int ChunkBytes = 1 << 20;
        StoredLog log = StoredLog.Read(from);
        if (log.Last == LogIndex.Zero && log.Loss == LogLoss.None)
            throw new StorageException(StorageFault.NotHeld, $"{from.Location} has no log yet: there is nothing to export");
        if (to.List().Count > 0)
            throw new StorageException(StorageFault.Mismatch, $"{to.Location} is not empty; expected a new directory");
        foreach (string file in from.List().Where(IsKept))
        {
            for (long offset = 0, length = from.Length(file); offset < length; offset += ChunkBytes)
            {
                byte[] bytes = new byte[Math.Min(ChunkBytes, length - offset)];
                int read = from.Read(file, offset, bytes);
                to.Execute(DiskOperation.Write(file, offset, bytes.AsMemory(0, read)));
            }

            to.Execute(DiskOperation.Sync(file));
        }

        Assign(to, log.Self);
    }

    /// <summary>Deletes log and snapshots of a stopped replica. It then gets them from the others, as after damage.</summary>
    /// <exception cref="StorageException">The directory cannot be written.</exception>
    public static void DiscardLog(IDisk disk, StoreOptions options) =>
        DamagedLog.Replace(disk, options, IdentityFile.Read(disk), DiskOperation.Delete);

    /// <summary>Whether a file is part of the state, other than the identity.</summary>
    private static bool IsKept(string file) =>
        file is HardStateFile.Name or DurableWatermark.Name or IncompleteFile.Name || WalFormat.TryParseSegmentName(file, out _)
        || SnapshotFile.IsSnapshot(DigestFile.SnapshotOf(file) ?? file);

    private static void Assign(IDisk disk, MemberId self)
    {
        foreach (DiskOperation operation in (ReadOnlySpan<DiskOperation>)
        [
            DiskOperation.Write(IdentityFile.NextName, 0, IdentityFile.Encode(self)),
            DiskOperation.Sync(IdentityFile.NextName),
            DiskOperation.SyncDirectory(),
            DiskOperation.Rename(IdentityFile.NextName, IdentityFile.Name),
            DiskOperation.SyncDirectory(),
        ])
        {
            disk.Execute(operation);
        }
    }

    private static ReplicaStore Recover(IDisk disk, StoreOptions options, MemberId self, string? damage)
    {
        RecoveredFiles files = RecoveredFiles.Read(disk, self);
        (HardStateFile hardState, WalReader reader) = (files.HardState, files.Wal);
        LogLoss loss = IncompleteFile.Read(disk);
        List<DiskOperation> operations = [];
        if (reader.TailSuspect && loss == LogLoss.None)
        {
            loss = LogLoss.Possible;
            IncompleteFile.Create(loss, operations);
        }

        hardState.Write(hardState.State, operations);
        reader.Settle(operations);
        foreach (string file in disk.List())
        {
            bool lacksItsSnapshot = DigestFile.SnapshotOf(file) is { } snapshot && !files.Snapshots.Contains(snapshot);
            if (lacksItsSnapshot || SnapshotFile.IsPartial(file))
                operations.Add(DiskOperation.Delete(file));
        }

        WalWriter wal = new(self, options.SegmentBytes, reader.Segments, reader.Tail, reader.Capacity, reader.SpareBytes)
        {
            Committed = files.Committed,
        };
        if (!files.Matches)
        {
            wal.AddReset(files.Snapshot!.Metadata.Index, files.Snapshot.Metadata.Term);
            wal.Flush(operations);
        }
        else
        {
            wal.MarkDurable(operations);
        }

        foreach (DiskOperation operation in operations)
            disk.Execute(operation);
        return new ReplicaStore(
            self, hardState, wal, files.Snapshots, files.Snapshot, files.Entries, loss,
            new RecoveryReport(reader.TruncatedBytes, reader.TailSuspect, damage));
    }

    /// <summary>Releases the recovered log and snapshot. The engine and the state machine keep what they need.</summary>
    public void ForgetRecovery() => (Recovery, Snapshot) = (new RaftRecovery(), null);

    /// <summary>Adds entries, which the next <see cref="Flush"/> writes.</summary>
    public void Append(ImmutableArray<Entry> entries)
    {
        foreach (Entry entry in entries)
            _wal.Add(entry);
    }

    /// <summary>Appends the operations that write term and vote. They must precede the entries of the same flush.</summary>
    public void WriteHardState(HardState state, List<DiskOperation> operations) => _hardState.Write(state, operations);

    /// <summary>Appends the operations that write a received snapshot. It replaces the log, which continues after it.</summary>
    public void ReplaceLog(Snapshot snapshot, List<DiskOperation> operations)
    {
        SnapshotFile.Write(snapshot, Self, received: true, operations);
        _wal.AddReset(snapshot.Metadata.Index, snapshot.Metadata.Term);
    }

    /// <summary>
    /// Appends the operations that write everything added since the last flush. Their bytes stay valid until the next one.
    /// </summary>
    public void Flush(List<DiskOperation> operations) => _wal.Flush(operations);

    /// <summary>
    /// Appends the operations of one batch. Term and vote come first, because an entry must not be on disk before its term.
    /// </summary>
    /// <param name="received">A received snapshot, which replaces the log before the entries are appended; null for none.</param>
    public void Write(HardState? state, Snapshot? received, IEnumerable<ImmutableArray<Entry>> entries, List<DiskOperation> operations)
    {
        if (state is { } hardState)
            WriteHardState(hardState, operations);
        if (received is not null)
            ReplaceLog(received, operations);
        foreach (ImmutableArray<Entry> appended in entries)
            Append(appended);
        Flush(operations);
    }

    /// <summary>Appends the operation that records a committed entry, without a sync. It follows those of <see cref="Write"/>.</summary>
    public void WriteCommitted(LogMark committed, List<DiskOperation> operations)
    {
        _wal.Committed = committed;
        _wal.MarkDurable(operations);
    }

    /// <summary>Appends the operations that write a snapshot of this replica. Older snapshots stay.</summary>
    public void WriteSnapshot(Snapshot snapshot, List<DiskOperation> operations) =>
        SnapshotFile.Write(snapshot, Self, received: false, operations);

    /// <summary>Appends the operation that deletes the partial file of a snapshot for which there was no disk space.</summary>
    public static void DiscardSnapshot(SnapshotMetadata unfinished, List<DiskOperation> operations) =>
        operations.Add(DiskOperation.Delete(SnapshotFile.NameOf(unfinished) + SnapshotFile.PartialSuffix));

    /// <summary>
    /// Appends the operations that delete a snapshot of this replica, because a newer one was received while it was being written.
    /// </summary>
    public static void RemoveOvertaken(SnapshotMetadata overtaken, List<DiskOperation> operations) =>
        SnapshotFile.Delete(SnapshotFile.NameOf(overtaken), operations);

    /// <summary>Appends the operations that delete older snapshots and WAL segments, because a durable snapshot covers them.</summary>
    public void RemoveCovered(SnapshotMetadata durable, List<DiskOperation> operations)
    {
        string name = SnapshotFile.NameOf(durable);
        foreach (string old in _snapshots)
        {
            if (string.CompareOrdinal(old, name) < 0)
                SnapshotFile.Delete(old, operations);
        }

        _snapshots.RemoveAll(old => string.CompareOrdinal(old, name) < 0);
        _snapshots.Add(name);
        _wal.Compact(durable.Index, operations);
    }

    /// <summary>Appends the operations that allocate the next WAL segment. Report their result to <see cref="SpareAllocated"/>.</summary>
    public void AllocateSpare(List<DiskOperation> operations) => _wal.AllocateSpare(operations);

    public void SpareAllocated(bool succeeded) => _wal.SpareAllocated(succeeded);

    /// <summary>Appends the operations that delete the record of lost entries, because the other members have replaced these.</summary>
    public static void ForgetLoss(List<DiskOperation> operations) => IncompleteFile.Remove(operations);

    private static void Create(IDisk disk, IReadOnlyList<string> files, StoreOptions options, MemberId self)
    {
        // An interrupted creation leaves a partial identity file. Without one, the other files belong to a replica whose identity is
        // missing.
        bool interrupted = files.Contains(IdentityFile.PartialName, StringComparer.Ordinal);
        if (!interrupted && files.FirstOrDefault(IsDataFile) is { } file)
            throw StorageException.Damaged(disk, IdentityFile.Name, 0, $"it is missing, but {file} exists");

        string segment = WalFormat.SegmentName(1);
        List<DiskOperation> operations =
        [
            DiskOperation.Delete(HardStateFile.Name),
            DiskOperation.Delete(segment),
            DiskOperation.Write(IdentityFile.PartialName, 0, IdentityFile.Encode(self)),
            DiskOperation.Sync(IdentityFile.PartialName),
            DiskOperation.SyncDirectory(),
        ];
        HardStateFile.Create(self, operations);
        WalFormat.Create(self, options.SegmentBytes, operations);
        operations.Add(DiskOperation.SyncDirectory());
        operations.Add(DiskOperation.Rename(IdentityFile.PartialName, IdentityFile.Name));
        operations.Add(DiskOperation.SyncDirectory());
        foreach (DiskOperation operation in operations)
            disk.Execute(operation);
    }

    private static bool IsDataFile(string file) =>
        file == HardStateFile.Name || WalFormat.TryParseSegmentName(file, out _) || SnapshotFile.IsSnapshot(file);
}
