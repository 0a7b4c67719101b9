using System.Collections.Immutable;

namespace GaleLb.TestKit.Histories;

/// <summary>
/// Checks whether a recorded history is linearizable: each operation must be able to take effect at one moment between its request and its
/// answer. Each key is a register. No value is written twice to it, so that the value of a read identifies the write. The check is exact
/// and takes O(n log n).
/// </summary>
/// <remarks>
/// The algorithm is based on Gibbons and Korach, "Testing Shared Memories" (1997). A write and all reads of its value form a cluster. If a
/// cluster's first answer is before its last request, the register must have its value between these two times (a "forward" cluster). These
/// intervals must not overlap. In all other clusters, all requests precede the first answer. Such a cluster needs only one moment between
/// the last request and the first answer. There is none if a forward interval covers this whole time.
/// </remarks>
public static class RegisterChecker
{
    /// <summary>Returns a description of each error, one per line. The result is empty if the history is linearizable.</summary>
    /// <param name="initial">Returns the initial value of a register.</param>
    /// <exception cref="ArgumentException">A value was written twice to the same register, so that its reads do not identify the
    /// write.</exception>
    public static ImmutableArray<string> Check(IEnumerable<RegisterOperation> history, Func<string, string> initial) =>
        [.. history.GroupBy(o => o.Key, StringComparer.Ordinal).SelectMany(key => CheckRegister(key, initial(key.Key)))];

    private static IEnumerable<string> CheckRegister(IGrouping<string, RegisterOperation> register, string initial)
    {
        Dictionary<string, Cluster> clusters = new(StringComparer.Ordinal)
        {
            [initial] = new Cluster(
                new RegisterOperation(register.Key, IsWrite: true, initial, long.MinValue, long.MinValue, "at first somebody")),
        };
        foreach (RegisterOperation write in register.Where(o => o.IsWrite))
        {
            if (!clusters.TryAdd(write.Value, new Cluster(write)))
                throw new ArgumentException($"\"{write.Value}\" was written to {write.Key} twice.", nameof(register));
        }

        foreach (RegisterOperation read in register.Where(o => !o.IsWrite))
        {
            if (!clusters.TryGetValue(read.Value, out Cluster? cluster))
                yield return $"nobody wrote what was read: {read}";
            else if (read.Answered < cluster.Write.Invoked)
                yield return $"read before it was asked for: {read}, but {cluster.Write}";
            else
                cluster.Add(read);
        }

        // A write without an answer whose value was never read may not have been executed.
        foreach (string fault in CheckSpans([.. clusters.Values.Where(c => c.FirstAnswer < long.MaxValue)]))
            yield return fault;
    }

    private static IEnumerable<string> CheckSpans(ImmutableArray<Cluster> clusters)
    {
        ImmutableArray<Cluster> forward = [.. clusters.Where(c => c.IsForward).OrderBy(c => c.FirstAnswer)];
        for (int i = 1; i < forward.Length; i++)
        {
            if (forward[i].FirstAnswer < forward[i - 1].LastRequest)
                yield return Words(forward[i - 1], forward[i]);
        }

        foreach (Cluster backward in clusters.Where(c => !c.IsForward))
        {
            if (Covering(forward, backward) is { } covering)
                yield return Words(covering, backward);
        }
    }

    /// <summary>
    /// Returns the last forward interval that begins before the requests of a cluster. Only this one can cover the cluster, because the
    /// intervals do not overlap.
    /// </summary>
    private static Cluster? Covering(ImmutableArray<Cluster> forward, Cluster cluster)
    {
        int low = 0;
        for (int high = forward.Length; low < high;)
        {
            int middle = (low + high) / 2;
            if (forward[middle].FirstAnswer < cluster.LastRequest)
                low = middle + 1;
            else
                high = middle;
        }

        return low > 0 && cluster.FirstAnswer < forward[low - 1].LastRequest ? forward[low - 1] : null;
    }

    private static string Words(Cluster one, Cluster other) =>
        $"{one.Write.Key} was \"{one.Write.Value}\" from {one.First} to {one.Last}, " +
        $"and \"{other.Write.Value}\" from {other.First} to {other.Last}: no order of these explains both";

    /// <summary>A write with all reads of its value.</summary>
    private sealed class Cluster(RegisterOperation write)
    {
        public RegisterOperation Write { get; } = write;

        /// <summary>The operation with the first answer.</summary>
        public RegisterOperation First { get; private set; } = write;

        /// <summary>The operation with the last request.</summary>
        public RegisterOperation Last { get; private set; } = write;

        public long FirstAnswer => First.Answered ?? long.MaxValue;

        public long LastRequest => Last.Invoked;

        public bool IsForward => FirstAnswer < LastRequest;

        public void Add(RegisterOperation read)
        {
            if (read.Answered is { } answered && answered < FirstAnswer)
                First = read;
            if (read.Invoked > LastRequest)
                Last = read;
        }
    }
}
