using System.Buffers.Binary;
using System.Net;

namespace GaleLb.DataPlane.Netlink;

/// <summary>Finds the gateways in the routing tables of this network namespace.</summary>
public static class Gateways
{
    /// <summary>Of each family. A full BGP table has a million routes, and the same few gateways in all of them.</summary>
    private const int RoutesMax = 10_000;

    private const int RouteHeadSize = 12;
    private const int NextHopHeadSize = 8;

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
        List<(int, IPAddress)> found = route.Gateway is null ? [] : [(route.Ifindex, route.Gateway)];
        NetlinkAttributes attributes = new(payload[RouteHeadSize..]);
        while (attributes.MoveNext())
        {
            // struct rtnexthop: length, flags, weight and interface, then the attributes of a route.
            for (ReadOnlySpan<byte> hops = attributes.Type == 9 ? attributes.Value : []; hops.Length >= NextHopHeadSize;)
            {
                int length = BinaryPrimitives.ReadUInt16LittleEndian(hops);
                if (length < NextHopHeadSize || length > hops.Length)
                    break;
                if (Route.Parse([.. payload[..RouteHeadSize], .. hops[NextHopHeadSize..length]])?.Gateway is { } gateway)
                    found.Add((BinaryPrimitives.ReadInt32LittleEndian(hops[4..]), gateway));
                hops = hops[length..];
            }
        }

        return found;
    }
}
