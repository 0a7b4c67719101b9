using System.Collections.Immutable;
using GaleLb.Decisions.Leases;
using GaleLb.Rpc.V1;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>The offers for floating addresses in lease requests and introductions.</summary>
internal static class OffersCodec
{
    public static IEnumerable<FloatingReport> Write(ImmutableSortedDictionary<string, FloatingOffer> offers, bool withDetails) =>
        offers.IsEmpty ? [] : offers.Select(offer => new FloatingReport
        {
            Name = offer.Key,
            Suitability = (uint)offer.Value.Suitability,
            Position = (uint)offer.Value.Position,
            Detail = withDetails ? offer.Value.Detail : "",
        });

    public static ImmutableSortedDictionary<string, FloatingOffer> Read(IEnumerable<FloatingReport> reports) =>
        reports.Aggregate(FloatingOffer.None, static (offers, report) => offers.SetItem(
            report.Name, new((Suitability)report.Suitability, (int)report.Position, report.Detail)));
}
