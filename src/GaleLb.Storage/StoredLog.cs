using System.Collections.Immutable;
using GaleLb.State;
using GaleLb.State.Log;

namespace GaleLb.Storage;

/// <summary>Reads the log of a data directory without a replica, for inspection. The directory is not changed.</summary>
public sealed class StoredLog
{
    private readonly IDisk _disk;
    private readonly RecoveredFiles _files;
    private readonly IReadOnlyList<Entry> _entries;

    private StoredLog(IDisk disk, RecoveredFiles files)
    {
        _disk = disk;
        _files = files;

        // Entries that contradict the snapshot were never committed. A replica would discard them.
        _entries = files.Matches ? files.Wal.Entries : [];
        Loss = IncompleteFile.Read(disk);
    }

    public MemberId Self => _files.Self;

    /// <summary>
    /// The index of the newest snapshot; zero if there is none. This directory alone does not show whether later entries are committed.
    /// </summary>
    public LogIndex Committed => _files.Snapshot?.Metadata.Index ?? LogIndex.Zero;

    /// <summary>The last index, committed or not; zero if the log is empty.</summary>
    public LogIndex Last => _entries.Count > 0 ? _entries[^1].Index : Committed;

    /// <summary>The size of an incomplete batch at the end, which is not part of the log.</summary>
    public long TornBytes => _files.Wal.TruncatedBytes;

    /// <summary>
    /// Whether an intact record follows the incomplete batch. Then the disk reordered writes, or the last batch was damaged.
    /// </summary>
    public bool TailSuspect => _files.Wal.TailSuspect;

    /// <summary>Whether the member has recorded that it lost entries.</summary>
    public LogLoss Loss { get; }

    /// <exception cref="StorageException">The directory has no log, or a damaged one.</exception>
    public static StoredLog Read(IDisk disk)
    {
        if (!disk.List().Contains(IdentityFile.Name, StringComparer.Ordinal))
        {
            throw new StorageException(
                StorageFault.Unreadable, $"{disk.Location} is not the data directory of a replica: it has no file {IdentityFile.Name}")
            { File = IdentityFile.Name };
        }

        return new StoredLog(disk, RecoveredFiles.Read(disk, IdentityFile.Read(disk)));
    }

    /// <summary>
    /// Returns what is needed to compute the state at an index: the newest snapshot up to it (null for the empty state), and the entries
    /// after that.
    /// </summary>
    /// <exception cref="StorageException">
    /// The log does not contain this index, and the message states which ones it contains; or an older snapshot that is needed is damaged.
    /// </exception>
    public (Snapshot? Start, ImmutableArray<Entry> Entries) To(LogIndex index)
    {
        if (Last == LogIndex.Zero)
            throw Outside(index, "its log is empty");
        if (index > Last)
            throw Outside(index, $"its log ends at {Last}");
        LogIndex oldest = Last.Next();
        for (int i = _files.Snapshots.Count - 1; i >= 0; i--)
        {
            bool newest = i == _files.Snapshots.Count - 1;
            Snapshot snapshot = newest ? _files.Snapshot! : SnapshotFile.Read(_disk, _files.Snapshots[i], Self);
            if (!newest && !Continues(snapshot.Metadata.Index))
                break;
            oldest = snapshot.Metadata.Index;
            if (oldest <= index)
                return (snapshot, Between(oldest, index));
        }

        if (!Continues(LogIndex.Zero))
            throw Outside(index, $"it contains {oldest} to {Last}");
        return index > LogIndex.Zero ? (null, Between(LogIndex.Zero, index)) : throw Outside(index, $"its log contains 1 to {Last}");
    }

    /// <summary>Computes the state at an index, and returns it with the term of that entry.</summary>
    /// <exception cref="StorageException">The log does not contain this index, or is damaged.</exception>
    /// <exception cref="InvalidDataException">A snapshot is intact, but does not contain a state that this version can read.</exception>
    /// <exception cref="UnsupportedStateVersionException">At this index, the cluster used a later state version.</exception>
    public (ClusterState State, Term Term) Replay(LogIndex index)
    {
        (Snapshot? start, ImmutableArray<Entry> entries) = To(index);
        ClusterStateMachine machine = new();
        if (start is not null)
            machine.Restore(start.Metadata.Index, start.State.Span);
        foreach (Entry entry in entries)
            machine.Apply(entry.Index, entry.Term, entry.Kind, entry.Payload);
        return (machine.Current, entries.IsEmpty ? start!.Metadata.Term : entries[^1].Term);
    }

    /// <summary>Computes the state after the last entry.</summary>
    /// <exception cref="StorageException">The log contains no cluster, is damaged, or is of a later release.</exception>
    public ClusterState ReplayCluster()
    {
        try
        {
            return Last > LogIndex.Zero && Replay(Last).State is { IsBootstrapped: true, IsBootstrapIncomplete: false } state
                ? state
                : throw new StorageException(StorageFault.NotHeld, $"the log in {_disk.Location} contains no cluster");
        }
        catch (Exception e) when (e is InvalidDataException or UnsupportedStateVersionException)
        {
            throw new StorageException(StorageFault.Unreadable, $"{_disk.Location}: {e.Message}", e);
        }
    }

    /// <summary>Whether the retained entries start directly after this index or earlier.</summary>
    private bool Continues(LogIndex index) => _entries.Count > 0 && _entries[0].Index <= index.Next();

    private ImmutableArray<Entry> Between(LogIndex after, LogIndex last) =>
        [.. _entries.SkipWhile(e => e.Index <= after).TakeWhile(e => e.Index <= last)];

    private StorageException Outside(LogIndex index, string held) =>
        new(StorageFault.NotHeld, $"index {index} is not in {_disk.Location}: {held}");
}
