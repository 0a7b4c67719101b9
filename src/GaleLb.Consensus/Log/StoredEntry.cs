using System.Collections;
using System.Collections.Immutable;
using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Log;

/// <summary>An entry of the log, or a snapshot, in the form that DotNext reads and appends.</summary>
internal readonly struct StoredEntry : IRaftLogEntry
{
    public StoredEntry(Entry entry)
    {
        Entry = entry;
        Term = (long)entry.Term.Value;
    }

    public StoredEntry(Snapshot snapshot)
    {
        Snapshot = snapshot;
        Term = (long)snapshot.Metadata.Term.Value;
    }

    /// <summary>Contains only a term, for readers that need nothing else.</summary>
    public StoredEntry(Term term) => Term = (long)term.Value;

    public Entry? Entry { get; }

    public Snapshot? Snapshot { get; }

    public long Term { get; }

    public bool IsSnapshot => Snapshot is not null;

    public bool IsConfiguration => Entry?.Kind == EntryKind.Membership;

    public bool IsReusable => true;

    public long? Length => Payload.Length;

    private ReadOnlyMemory<byte> Payload => Entry?.Payload ?? Snapshot?.State ?? default;

    public ValueTask WriteToAsync<TWriter>(TWriter writer, CancellationToken token)
        where TWriter : IAsyncBinaryWriter => writer.Invoke(Payload, token);

    public bool TryGetMemory(out ReadOnlyMemory<byte> memory)
    {
        memory = Payload;
        return true;
    }
}

/// <summary>Entries that were received from a leader.</summary>
internal sealed class StoredEntries(ImmutableArray<Entry> entries) : IReadOnlyList<StoredEntry>
{
    public int Count => entries.Length;

    public StoredEntry this[int index] => new(entries[index]);

    public IEnumerator<StoredEntry> GetEnumerator() => entries.Select(e => new StoredEntry(e)).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}

/// <summary>
/// Entries that a follower has to receive. DotNext needs only their number; <see cref="ClusterPeer"/> reads them from the log.
/// </summary>
internal sealed class EntryCount(int count) : IReadOnlyList<StoredEntry>
{
    public int Count => count;

    public StoredEntry this[int index] => throw new NotSupportedException("Entries are read from the log.");

    public IEnumerator<StoredEntry> GetEnumerator() => throw new NotSupportedException("Entries are read from the log.");

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
