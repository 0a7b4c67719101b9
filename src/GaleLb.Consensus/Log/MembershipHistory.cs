using GaleLb.State.Log;

namespace GaleLb.Consensus.Log;

/// <summary>
/// The configurations in the retained log, oldest first. The newest one applies as soon as it is appended (thesis §4.1). If its entry is
/// truncated, the previous one applies again.
/// </summary>
internal sealed class MembershipHistory
{
    private readonly List<(LogIndex Index, Membership Membership)> _changes = [];

    public MembershipHistory(LogIndex index, Membership membership) => _changes.Add((index, membership));

    public Membership Current => _changes[^1].Membership;
    public LogIndex CurrentIndex => _changes[^1].Index;

    public void Append(LogIndex index, Membership membership) => _changes.Add((index, membership));

    /// <summary>Removes the configurations after <paramref name="last"/>. Returns true if there were any.</summary>
    public bool TruncateAfter(LogIndex last)
    {
        int removed = _changes.RemoveAll(c => c.Index > last);
        return removed > 0;
    }

    public void Compact(LogIndex index)
    {
        while (_changes.Count > 1 && _changes[1].Index <= index)
            _changes.RemoveAt(0);
    }

    public void Reset(LogIndex index, Membership membership)
    {
        _changes.Clear();
        _changes.Add((index, membership));
    }
}
