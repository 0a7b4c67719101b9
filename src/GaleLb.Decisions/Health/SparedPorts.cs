using System.Collections.Immutable;

namespace GaleLb.Decisions.Health;

/// <summary>Follows the probes of one spared node, and finds the services at which it no longer answers.</summary>
/// <remarks>
/// A node that has left returns only with its heartbeats. So once it was reached, a short interruption does not remove it.
/// </remarks>
/// <param name="wasReached">True if an earlier leader has spared the node.</param>
internal sealed class SparedPorts(bool wasReached)
{
    private readonly SortedDictionary<string, TimeSpan> _missedSince = new(StringComparer.Ordinal);
    private readonly HashSet<string> _lost = new(StringComparer.Ordinal);
    private bool _wasReached = wasReached;

    /// <summary>Whether the next round of probes should not wait.</summary>
    public bool IsInDoubt => _missedSince.Count > 0;

    public bool IsLost(string service) => _lost.Contains(service);

    /// <summary>Records one round of probes.</summary>
    /// <param name="missed">The services at which no replica has reached the node.</param>
    /// <param name="closed">Those of them whose ports are known to be closed.</param>
    public void Note(string[] missed, ImmutableArray<string> closed, TimeSpan now, TimeSpan timeout)
    {
        foreach (string reached in _missedSince.Keys.Except(missed).ToArray())
            _missedSince.Remove(reached);
        _lost.Clear();
        foreach (string service in missed)
        {
            _missedSince.TryAdd(service, now);
            if (now - _missedSince[service] >= timeout || (!_wasReached && closed.Contains(service)))
                _lost.Add(service);
        }

        _wasReached |= missed.Length == 0;
    }
}
