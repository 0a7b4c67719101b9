using System.Collections.Immutable;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Log;

/// <summary>The next batch for the disk, collected while the disk was busy.</summary>
internal sealed class PendingWrite
{
    private readonly List<ImmutableArray<Entry>> _entries = [];

    public TaskCompletionSource Written { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public HardState? HardState { get; set; }

    /// <summary>A received snapshot. It replaces the log before <see cref="Entries"/> are appended.</summary>
    public Snapshot? Received { get; private set; }

    /// <summary>The newest durable snapshot after <see cref="Received"/> has been written. Files that it covers are removed.</summary>
    public SnapshotMetadata? Covered { get; set; }

    /// <summary>The log is complete again. The file that marks it as incomplete is removed.</summary>
    public bool Recovered { get; set; }

    /// <summary>The last entry that is known to be committed; null if it has not changed.</summary>
    public LogMark? Committed { get; set; }

    public IReadOnlyList<ImmutableArray<Entry>> Entries => _entries;

    /// <summary>The last entry that is durable after this batch; zero if there is none.</summary>
    public (LogIndex Index, Term Term) Last { get; private set; }

    public bool IsEmpty => HardState is null && !ChangesLog && !RemovesFiles;

    private bool ChangesLog => Received is not null || _entries.Count > 0 || Committed is not null;

    private bool RemovesFiles => Covered is not null || Recovered;

    public void Append(ImmutableArray<Entry> entries)
    {
        _entries.Add(entries);
        Last = (entries[^1].Index, entries[^1].Term);
    }

    public void Replace(Snapshot snapshot)
    {
        _entries.Clear();
        Received = snapshot;
        Covered = snapshot.Metadata;
        Last = (snapshot.Metadata.Index, snapshot.Metadata.Term);
    }
}
