using System.Net;

namespace GaleLb.DataPlane.Netlink;

/// <summary>Finds the gateways in the routing tables of this network namespace.</summary>
public static class Gateways
{
    /// <summary>Of each family. A full BGP table has a million routes, and the same few gateways in all of them.</summary>
    private const int RoutesMax = 10_000;

    /// <summary>Returns each gateway with the interface that leads to it.</summary>
    public static IReadOnlySet<(int Ifindex, IPAddress Gateway)> Read()
    {
        HashSet<(int, IPAddress)> found = [];
        foreach (bool isIPv6 in new[] { false, true })
        {
            using NetlinkSocket socket = NetlinkSocket.OpenForChanges();
            socket.RequestEach(
                NetlinkRequests.DumpRoutes(isIPv6), (in NetlinkMessage m) => found.UnionWith(Parse(m.Payload)), "list the routes",
                RoutesMax);
        }

        return found;
    }

    /// <summary>Returns the gateways of RTM_NEWROUTE. A route with several next hops has them in RTA_MULTIPATH.</summary>
    public static List<(int Ifindex, IPAddress Gateway)> Parse(ReadOnlySpan<byte> payload)
    {
        if (Route.Parse(payload) is not { } route)
            return [];
        RouteHop[] hops = [new(route.Ifindex, route.Gateway), .. RouteEntry.ParseMultipath(payload)];
        return [.. hops.Where(hop => hop.Gateway is not null).Select(hop => (hop.Ifindex, hop.Gateway!))];
    }
}
