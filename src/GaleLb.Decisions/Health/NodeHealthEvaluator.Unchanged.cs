namespace GaleLb.Decisions.Health;

// A replica sends the results of its checks when they change, and otherwise says once in each interval that all are unchanged.
public sealed partial class NodeHealthEvaluator
{
    /// <summary>By replica and node: the last results with a <see cref="Heartbeat.Serial"/>.</summary>
    private readonly SortedDictionary<string, SortedDictionary<string, Heartbeat>> _standing = new(StringComparer.Ordinal);

    /// <summary>Has the effect of <see cref="Observe"/> for each last result of a replica's checks.</summary>
    /// <param name="digest">The XOR of their serials, as the replica knows them.</param>
    /// <returns>False if this leader has other results. It then confirms none, and the replica must send them all.</returns>
    public bool ObserveUnchanged(string via, ulong digest, TimeSpan at, TimeSpan order)
    {
        if (!_standing.TryGetValue(via, out SortedDictionary<string, Heartbeat>? results))
            return false;
        foreach (Heartbeat result in results.Values)
            digest ^= result.Serial;
        if (digest != 0)
        {
            _standing.Remove(via);
            return false;
        }

        foreach (Heartbeat result in results.Values)
            Evaluate(result, at, order, via);
        return true;
    }

    private void KeepStanding(Heartbeat result, string via)
    {
        if (!_standing.TryGetValue(via, out SortedDictionary<string, Heartbeat>? results))
            _standing[via] = results = new(StringComparer.Ordinal);
        if (result.Serial == 0)
            results.Remove(result.Node);
        else
            results[result.Node] = result;
    }
}
