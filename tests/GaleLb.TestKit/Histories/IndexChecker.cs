using System.Collections.Immutable;

namespace GaleLb.TestKit.Histories;

/// <summary>An acknowledged write with the log index from its answer. For the times, see <see cref="RegisterOperation"/>.</summary>
public sealed record AcknowledgedWrite(ulong Index, long Invoked, long Answered, string Name);

/// <summary>Checks whether the log indexes in the answers are a possible order of execution.</summary>
public static class IndexChecker
{
    /// <summary>
    /// Returns one line for each error: an index that two writes have, or an index below that of a write that had already ended.
    /// </summary>
    public static ImmutableArray<string> Check(IReadOnlyCollection<AcknowledgedWrite> writes)
    {
        ImmutableArray<string>.Builder faults = ImmutableArray.CreateBuilder<string>();
        foreach (IGrouping<ulong, AcknowledgedWrite> shared in writes.GroupBy(o => o.Index).Where(g => g.Count() > 1))
            faults.Add($"index {shared.Key} belongs to {string.Join(" and to ", shared.Select(o => o.Name))}");
        Queue<AcknowledgedWrite> ended = new(writes.OrderBy(o => o.Answered));
        AcknowledgedWrite? highest = null;
        foreach (AcknowledgedWrite write in writes.OrderBy(o => o.Invoked))
        {
            while (ended.TryPeek(out AcknowledgedWrite? before) && before.Answered < write.Invoked)
            {
                ended.Dequeue();
                if (highest is null || before.Index > highest.Index)
                    highest = before;
            }

            if (highest is not null && highest.Index > write.Index)
                faults.Add($"{write.Name} has index {write.Index}, but {highest.Name} with {highest.Index} had ended before it began");
        }

        return faults.ToImmutable();
    }
}
