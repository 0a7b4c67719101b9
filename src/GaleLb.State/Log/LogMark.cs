using System.IO.Hashing;

namespace GaleLb.State.Log;

/// <summary>
/// Identifies an entry and the history before it. Index and term do that only while no disk goes back in time: replicas that were restored
/// from images use the same terms again.
/// </summary>
/// <param name="Digest">Zero if it is unknown, as in the snapshots and messages of 0.2.0.</param>
public readonly record struct LogMark(LogIndex Index, Term Term, uint Digest)
{
    /// <summary>
    /// Returns the mark of the next entry. A command has its leader's times, so it occurs in one history only. Other entries can be equal
    /// in two histories, so their digest includes the one before.
    /// </summary>
    public LogMark Next(Entry entry)
    {
        bool isChained = entry.Kind != EntryKind.Command && Index > LogIndex.Zero;
        if (isChained && Digest == 0)
            return new(entry.Index, entry.Term, 0);
        ulong seed = entry.Term.Value ^ (isChained ? (ulong)Digest << 32 : 0);
        return new(entry.Index, entry.Term, Math.Max(1, unchecked((uint)XxHash3.HashToUInt64(entry.Payload.Span, (long)seed))));
    }

    /// <summary>Whether another mark at the same index is known to be of another entry.</summary>
    public bool DiffersFrom(LogMark other)
    {
        bool hasDigests = Digest != 0 && other.Digest != 0;
        return Term != other.Term || (hasDigests && Digest != other.Digest);
    }
}
