using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Probes;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>
/// Measures the link to the nodes with echoes of some of them. The best one counts, because a node's own link can lose frames too. Nodes
/// may limit or filter only their echoes, so clients must confirm a loss of small frames, and a probe that of large ones. Not thread-safe.
/// </summary>
internal sealed class NodeLink(IPathObserver observer)
{
    private const int NodesMax = 4, StumblesMin = 4;

    private Dictionary<IPAddress, LinkMeasure> _measures = [];

    /// <summary>Rises with each round in which many clients repeat their SYNs, and falls with the others.</summary>
    private int _stumbles;
    private TimeSpan? _lacksLargeSince;

    public LinkQuality Quality { get; private set; }

    /// <summary>Returns the paths that need a probe.</summary>
    public IEnumerable<ClientPath> Follow(PathRound round, ImmutableArray<PathHandshakes> handshakes)
    {
        // Only the probes of TCP services can be large.
        ClientPath[] paths =
        [
            .. round.Samples.OrderBy(sample => round.State.Services[sample.Key].Definition.Protocol != Protocol.Tcp)
                .SelectMany(sample => sample.Value).DistinctBy(path => path.Node).Take(NodesMax),
        ];
        // The fault of this link may be why no node looks healthy.
        IEnumerable<IPAddress> next = paths.Length > 0 ? paths.Select(path => path.NodeIn(round.State).Place!.Address) : _measures.Keys;
        _measures = observer.ExchangeEchoes(next.Distinct(), LinkMeasure.SmallPerRound).ToDictionary(
            echoes => echoes.Node,
            echoes => _measures.GetValueOrDefault(echoes.Node).After(echoes.SmallMisses, echoes.MissesLarge, round.Packets));
        (FrameSizes lost, FrameSizes passed, FrameSizes carried) = (default, default, default);
        LinkMeasure[] heard = [.. _measures.Values.Where(measure => !measure.IsSilent)];
        foreach (LinkMeasure one in heard)
        {
            lost |= one.HasCarried & one.Loses;
            passed |= one.HasCarried & ~one.Loses;
            carried |= one.Carries;
        }

        lost &= ~passed;
        NoteClients(handshakes, keepsCount: lost.HasFlag(FrameSizes.Small));
        // Probes can tell nothing more once the source addresses have left.
        bool isProbed = Quality.Loses.HasFlag(FrameSizes.Large)
            || round.Table.Unusual.Values.Any(path => path.Outcome.Code == FindingCode.MtuTooSmall);
        FrameSizes confirmed = (_stumbles >= StumblesMin ? FrameSizes.Small : default) | (isProbed ? FrameSizes.Large : default);
        Quality = new(lost & confirmed, carried);
        _lacksLargeSince = heard.Select(one => one.LacksOnlyLarge).DefaultIfEmpty().Min() ? _lacksLargeSince ?? round.Now : null;
        return _lacksLargeSince is null ? [] : paths.Where(path => !(round.Table[path].ProbedAt >= _lacksLargeSince));
    }

    /// <param name="keepsCount">Whether a round without clients changes nothing. They are gone once an address has moved.</param>
    private void NoteClients(ImmutableArray<PathHandshakes> handshakes, bool keepsCount)
    {
        Handshakes all = handshakes.Where(path => path.Node != PathHandshakes.Fenced)
            .Aggregate(new Handshakes(), (sum, path) => sum.Plus(path.Counts));
        if (all.Repeated + all.Completed > 0 || !keepsCount)
            _stumbles = Math.Clamp(_stumbles + (2 * all.Repeated > all.Completed ? 1 : -1), 0, 2 * StumblesMin);
    }
}
