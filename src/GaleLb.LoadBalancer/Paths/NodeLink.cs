using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Probes;
using GaleLb.Decisions.Leases;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>
/// Measures the link to the nodes with echoes of some of them. The best one counts, because a node's own link can lose frames too.
/// Not thread-safe.
/// </summary>
internal sealed class NodeLink(IPathObserver observer)
{
    private const int NodesMax = 4;

    private Dictionary<IPAddress, LinkMeasure> _measures = [];

    public LinkQuality Quality { get; private set; }

    public void Follow(PathRound round, ImmutableArray<PathHandshakes> handshakes)
    {
        IEnumerable<IPAddress> sampled = round.Samples.Values.SelectMany(paths => paths).Select(p => p.NodeIn(round.State).Place!.Address);
        // The fault of this link may be why no node looks healthy.
        IPAddress[] next = round.Samples.Count > 0 ? [.. sampled.Distinct().Take(NodesMax)] : [.. _measures.Keys];
        _measures = observer.ExchangeEchoes(next, LinkMeasure.SmallPerRound).ToDictionary(
            echoes => echoes.Node,
            echoes => _measures.GetValueOrDefault(echoes.Node).After(echoes.SmallMisses, echoes.MissesLarge, round.Packets));
        (FrameSizes lost, FrameSizes passed, FrameSizes carried) = (default, default, default);
        foreach (LinkMeasure one in _measures.Values.Where(measure => !measure.IsSilent))
        {
            lost |= one.HasCarried & one.Loses;
            passed |= one.HasCarried & ~one.Loses;
            carried |= one.Carries;
        }

        // Nodes may limit their echoes, so clients must confirm that small frames get lost. They are gone once an address has moved.
        bool isConfirmed = Quality.Loses.HasFlag(FrameSizes.Small) || Stumble(handshakes);
        Quality = new(lost & ~passed & (isConfirmed ? FrameSizes.All : FrameSizes.Large), carried);
    }

    private static bool Stumble(ImmutableArray<PathHandshakes> handshakes)
    {
        Handshakes all = handshakes.Where(path => path.Node != PathHandshakes.Fenced)
            .Aggregate(new Handshakes(), (sum, path) => sum.Plus(path.Counts));
        return 2 * (all.Begun + all.Repeated) > 3 * Math.Max(all.Answered, all.Completed);
    }
}
