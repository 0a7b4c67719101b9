using System.Net;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Routing;

namespace GaleLb.DataPlane.Flows;

/// <summary>Sends segments from service addresses to clients, by the routes that the answers of nodes take. Not thread-safe.</summary>
/// <param name="publicInterface">For clients without a route.</param>
/// <param name="findHops">Returns the next hops from a service address to a client.</param>
internal sealed class ClientSender(string publicInterface, Func<IPAddress, IPAddress, ClientHop[]> findHops) : IDisposable
{
    private readonly Dictionary<string, SegmentSender> _byDevice = [];

    /// <inheritdoc cref="SegmentSender.Send"/>
    public void Send(EmptySegment segment)
    {
        IPAddress client = segment.Destination.Address;
        ClientHop? hop = findHops(segment.Source.Address, client).FirstOrDefault();
        string device = hop?.Link.Name ?? publicInterface;
        if (!_byDevice.TryGetValue(device, out SegmentSender? sender))
            _byDevice[device] = sender = new SegmentSender(device);
        // The kernel routes by the socket's source address, not by the segment's, so it misses routes for the service address.
        bool isCommon = hop?.Route is { Table: RouteEntry.MainTable, Source.Length: 0, IsSummary: false };
        sender.Send(segment, !isCommon && hop?.Gateway?.AddressFamily == client.AddressFamily ? hop.Gateway : null);
    }

    public void Dispose()
    {
        foreach (SegmentSender sender in _byDevice.Values)
            sender.Dispose();
    }
}
