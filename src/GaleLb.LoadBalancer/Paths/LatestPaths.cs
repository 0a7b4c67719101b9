using System.Collections.Immutable;
using GaleLb.DataPlane.Probes;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>Holds what this replica knows about its paths to nodes. Only <see cref="PathWatcher"/> publishes it.</summary>
internal sealed class LatestPaths
{
    public ImmutableArray<PathVerdict> Verdicts { get; private set; } = [];

    /// <summary>The counts of the paths that have had clients within a minute, since they last had none for so long.</summary>
    public ImmutableArray<(ClientPath Path, Handshakes Counts)> Handshakes { get; private set; } = [];

    /// <inheritdoc cref="TrafficRecord.Totals"/>
    public ImmutableDictionary<string, Handshakes> Totals { get; private set; } = ImmutableDictionary<string, Handshakes>.Empty;

    public void PublishTotals(ImmutableDictionary<string, Handshakes> totals) => Totals = totals;

    public void Publish(ImmutableArray<PathVerdict> verdicts, ImmutableArray<(ClientPath Path, Handshakes Counts)> handshakes)
    {
        Verdicts = verdicts;
        Handshakes = handshakes;
    }
}
