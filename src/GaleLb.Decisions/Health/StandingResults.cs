namespace GaleLb.Decisions.Health;

/// <summary>
/// Keeps the last results of the checks of each replica. A replica sends them when they change, and otherwise says once in each interval
/// that all are unchanged.
/// </summary>
internal sealed class StandingResults
{
    /// <summary>By replica and node: the last results with a <see cref="Heartbeat.Serial"/>.</summary>
    private readonly SortedDictionary<string, SortedDictionary<string, Heartbeat>> _standing = new(StringComparer.Ordinal);

    public void Clear() => _standing.Clear();

    /// <summary>Returns the results of a replica if they have this digest. Otherwise it forgets them, and returns null.</summary>
    public IEnumerable<Heartbeat>? Confirm(string via, ulong digest)
    {
        if (!_standing.TryGetValue(via, out SortedDictionary<string, Heartbeat>? results))
            return null;
        foreach (Heartbeat result in results.Values)
            digest ^= result.Serial;
        if (digest == 0)
            return results.Values;
        _standing.Remove(via);
        return null;
    }

    public void Keep(Heartbeat result, string via)
    {
        if (!_standing.TryGetValue(via, out SortedDictionary<string, Heartbeat>? results))
            _standing[via] = results = new(StringComparer.Ordinal);
        if (result.Serial == 0)
            results.Remove(result.Node);
        else
            results[result.Node] = result;
    }

    public void Forget(string node)
    {
        foreach (SortedDictionary<string, Heartbeat> results in _standing.Values)
            results.Remove(node);
    }
}
