using System.Buffers.Binary;
using System.Net;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Addresses;

/// <summary>Finds the subnets that routes of any table reach without a gateway.</summary>
public static class AttachedSubnets
{
    /// <summary>Of each family. Reading a full BGP table would take seconds.</summary>
    private const int RoutesMax = 10_000;
    private const int RouteHeadSize = 12;
    private const uint Cloned = 0x200; // RTM_F_CLONED

    /// <summary>Returns them by the index of their interface.</summary>
    /// <exception cref="Native.BpfException">The kernel refused.</exception>
    public static ILookup<int, IPNetwork> Read()
    {
        List<(int Ifindex, IPNetwork Subnet)> found = [];
        foreach (bool isIPv6 in (ReadOnlySpan<bool>)[false, true])
        {
            using NetlinkSocket socket = NetlinkSocket.OpenForChanges();
            socket.RequestEach(NetlinkRequests.DumpRoutes(isIPv6), Add, "list the routes", RoutesMax);
        }

        return found.ToLookup(route => route.Ifindex, route => route.Subnet);

        void Add(in NetlinkMessage message)
        {
            if (Route.Parse(message.Payload) is { Type: RouteType.Unicast, Gateway: null } route && Parse(message.Payload) is { } subnet)
                found.Add((route.Ifindex, subnet));
        }
    }

    /// <summary>Returns the destination of a route; null for default routes, and for what the kernel has learned by ICMP.</summary>
    private static IPNetwork? Parse(ReadOnlySpan<byte> route)
    {
        if ((BinaryPrimitives.ReadUInt32LittleEndian(route[8..]) & Cloned) != 0)
            return null;
        NetlinkAttributes attributes = new(route[RouteHeadSize..]);
        while (attributes.MoveNext())
        {
            if (attributes.Type == 1 && attributes.Value.Length is 4 or 16) // RTA_DST
                return new IPNetwork(new IPAddress(attributes.Value), route[1]);
        }

        return null;
    }
}
