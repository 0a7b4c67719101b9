using System.Collections.Immutable;
using System.Runtime.InteropServices;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Log;

/// <summary>
/// The entries since the last compaction, in memory, and the positions in the log: <c>Base ≤ Delivered ≤ Commit ≤ Last</c> and
/// <c>Stable ≤ Emitted ≤ Last</c>.
/// </summary>
internal sealed class RaftLog
{
    private readonly List<Entry> _entries = [];

    /// <summary>The digests of the base and of each entry.</summary>
    private readonly List<uint> _digests;
    private ImmutableArray<Entry> _sliceCached = [];

    public RaftLog(LogIndex baseIndex, Term baseTerm, List<Entry> entries, uint baseDigest = 0)
    {
        BaseIndex = baseIndex;
        BaseTerm = baseTerm;
        _digests = [baseDigest];
        entries.ForEach(Append);
        Stable = LastIndex;
    }

    /// <summary>The index and term of the last compacted entry. The first retained entry follows it.</summary>
    public LogIndex BaseIndex { get; private set; }
    public Term BaseTerm { get; private set; }

    public LogIndex FirstIndex => BaseIndex.Next();
    public LogIndex LastIndex => new(BaseIndex.Value + (ulong)_entries.Count);
    public Term LastTerm => _entries.Count == 0 ? BaseTerm : _entries[^1].Term;

    /// <summary>The last entry that is known to be durable on this member.</summary>
    public LogIndex Stable { get; private set; }

    public Entry this[LogIndex index] => _entries[Offset(index)];

    /// <summary>Returns false if the entry is compacted or does not exist yet.</summary>
    public bool TryTermAt(LogIndex index, out Term term)
    {
        term = Term.Zero;
        if (index < BaseIndex || index > LastIndex)
            return false;
        term = index == BaseIndex ? BaseTerm : _entries[Offset(index)].Term;
        return true;
    }

    public bool Matches(LogIndex index, Term term) => TryTermAt(index, out Term own) && own == term;

    /// <summary>Returns null if the entry is compacted or does not exist yet.</summary>
    public LogMark? MarkAt(LogIndex index) =>
        TryTermAt(index, out Term term) ? new LogMark(index, term, _digests[(int)(index.Value - BaseIndex.Value)]) : null;

    public bool Has(LogMark mark) => MarkAt(mark.Index)?.DiffersFrom(mark) == false;

    /// <summary>
    /// The last index up to <paramref name="index"/> whose term is at most <paramref name="term"/>. At this entry, two logs may still
    /// match.
    /// </summary>
    public LogIndex LastAtMost(LogIndex index, Term term)
    {
        if (index <= BaseIndex)
            return index;
        int low = 0, high = (int)Math.Min((ulong)_entries.Count, index.Value - BaseIndex.Value);
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (_entries[middle].Term <= term)
                low = middle + 1;
            else
                high = middle;
        }
        return new LogIndex(BaseIndex.Value + (ulong)low);
    }

    public void Append(Entry entry)
    {
        _digests.Add(new LogMark(LastIndex, LastTerm, _digests[^1]).Next(entry).Digest);
        _entries.Add(entry);
    }

    /// <summary>
    /// Removes the entries after <paramref name="last"/>. Committed entries are never removed: that would violate an invariant.
    /// </summary>
    public void TruncateAfter(LogIndex last)
    {
        int keep = (int)(last.Value - BaseIndex.Value);
        _digests.RemoveRange(keep + 1, _entries.Count - keep);
        _entries.RemoveRange(keep, _entries.Count - keep);
        _sliceCached = [];
        Stable = Min(Stable, last);
    }

    public void AdvanceStable(LogIndex index)
    {
        if (index > Stable)
            Stable = index;
    }

    /// <summary>
    /// Returns the entries from <paramref name="first"/> to <paramref name="last"/>. Repeated calls for the same range share one array.
    /// </summary>
    public ImmutableArray<Entry> Slice(LogIndex first, LogIndex last)
    {
        if (last < first)
            return [];
        int count = (int)(last.Value - first.Value) + 1;
        if (_sliceCached.Length == count && _sliceCached[0].Index == first)
            return _sliceCached;
        var slice = new Entry[count];
        _entries.CopyTo(Offset(first), slice, 0, count);
        _sliceCached = ImmutableCollectionsMarshal.AsImmutableArray(slice);
        return _sliceCached;
    }

    public void Compact(LogIndex index)
    {
        if (index <= BaseIndex)
            return;
        BaseTerm = this[index].Term;
        _digests.RemoveRange(0, (int)(index.Value - BaseIndex.Value));
        _entries.RemoveRange(0, (int)(index.Value - BaseIndex.Value));
        _sliceCached = [];
        BaseIndex = index;
    }

    /// <summary>Replaces the whole log with a received snapshot, which is not durable yet.</summary>
    public void Restore(LogIndex index, Term term, uint digest = 0)
    {
        _entries.Clear();
        _digests.Clear();
        _digests.Add(digest);
        _sliceCached = [];
        BaseIndex = index;
        BaseTerm = term;
        Stable = LogIndex.Zero;
    }

    private int Offset(LogIndex index) => (int)(index.Value - BaseIndex.Value - 1);

    private static LogIndex Min(LogIndex a, LogIndex b) => a < b ? a : b;
}
