using System.Collections.Immutable;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Log;

/// <content>Compares this log with the entries of others, also where index and term are equal.</content>
internal sealed partial class DurableLog
{
    /// <summary>The last entry that this or an earlier process has seen committed, and the last one that the writer knows of.</summary>
    private LogIndex _committed, _recorded;

    /// <summary>The last entry that is known to be committed. After a start, it is ahead of what may be applied.</summary>
    public LogMark Committed
    {
        get
        {
            lock (_gate)
                return _snapshot?.Metadata.Index > _committed ? _snapshot.Metadata.Mark : _log.MarkAt(_committed).GetValueOrDefault();
        }
    }

    /// <inheritdoc cref="RaftLog.MarkAt"/>
    public LogMark? MarkAt(LogIndex index)
    {
        lock (_gate)
            return _log.MarkAt(index);
    }

    /// <summary>Returns false also for a compacted entry.</summary>
    public bool Has(LogMark mark)
    {
        lock (_gate)
            return _log.Has(mark);
    }

    /// <summary>Returns false also for an entry that is too old to be compared.</summary>
    public bool Lacks(LogMark mark)
    {
        lock (_gate)
            return mark.Index > _log.LastIndex || HasAnotherThan(mark);
    }

    /// <summary>Returns the first index at which this log has another entry than a part of another log; null if there is none.</summary>
    public LogIndex? FindDifference(LogMark previous, ImmutableArray<Entry> entries)
    {
        lock (_gate)
        {
            for (int next = 0; !HasAnotherThan(previous); previous = previous.Next(entries[next++]))
            {
                if (next == entries.Length || previous.Index >= _log.LastIndex)
                    return null;
            }

            return previous.Index;
        }
    }

    /// <summary>Lets the next process know <see cref="Committed"/>, so that no leader replaces these entries unnoticed.</summary>
    public void RecordCommitted()
    {
        lock (_gate)
        {
            if (_committed == _recorded || _log.MarkAt(_committed) is not { } mark)
                return;
            _recorded = _committed;
            _ = _writer.Post(pending => pending.Committed = mark);
        }
    }

    /// <summary>A digest includes the term, so it is enough for a compacted entry.</summary>
    private bool HasAnotherThan(LogMark mark) => (_log.MarkAt(mark.Index) ?? mark with { Digest = DigestAt(mark.Index) }).DiffersFrom(mark);

    private uint DigestAt(LogIndex index) => _log.MarkAt(index)?.Digest ?? _snapshot?.EarlierDigestAt(index) ?? 0;

    /// <summary>Returns <see cref="Snapshot.EarlierDigests"/> for a snapshot at an index.</summary>
    private ImmutableArray<uint> DigestsBefore(LogIndex index)
    {
        int count = (int)Math.Min(index.Value - 1, SnapshotPolicy.ComparableEntries);
        ulong first = index.Value - (ulong)count;
        lock (_gate)
            return [.. Enumerable.Range(0, count).Select(at => DigestAt(new LogIndex(first + (ulong)at)))];
    }

    private bool IsKnown(Entry entry) => entry.Index <= _log.BaseIndex
        || (entry.Index <= _log.LastIndex && _log.Has(_log.MarkAt(entry.Index.Previous()).GetValueOrDefault().Next(entry)));
}
