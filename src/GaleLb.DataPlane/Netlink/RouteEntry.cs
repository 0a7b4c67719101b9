using System.Collections.Immutable;
using System.Net;

namespace GaleLb.DataPlane.Netlink;

/// <param name="Gateway">Null if the destination is on the link. That of an IPv4 route may be an IPv6 address.</param>
internal readonly record struct RouteHop(int Ifindex, IPAddress? Gateway, int Weight = 1);

/// <summary>An entry of a routing table.</summary>
internal sealed record RouteEntry(bool IsIPv6, uint Table, Prefix Destination, RouteType Type, ImmutableArray<RouteHop> Hops)
{
    public const uint MainTable = 254;
    public const byte KernelProtocol = 2, StaticProtocol = 4; // RTPROT_KERNEL, RTPROT_STATIC
    private const int HeadSize = 12, HopHeadSize = 8;
    private const uint Dead = 1, Cloned = 0x200; // RTNH_F_DEAD, RTM_F_CLONED

    /// <summary>An IPv6 route can be for some sources only.</summary>
    public Prefix Source { get; init; }

    public uint Metric { get; init; }

    /// <summary>Of an IPv6 router: -1, 0 or 1. The highest one wins among routes with the same metric.</summary>
    public int Preference { get; init; }

    /// <summary>Who has added the route (RTPROT_*).</summary>
    public byte Protocol { get; init; }

    /// <summary>The next-hop object, or 0. With nexthop_compat_mode = 0, the kernel leaves out the hops of such a route.</summary>
    public uint NextHopId { get; init; }

    /// <summary>The entry is not the kernel's, but stands for too many of those.</summary>
    public bool IsSummary { get; init; }

    /// <summary>Whether the kernel has added the route for a single IPv6 address on lo.</summary>
    public bool IsOfLoopbackAddress => this is
    {
        Table: MainTable, Protocol: KernelProtocol, Destination.Length: 128, Hops: [{ Ifindex: Link.LoopbackIfindex }],
    };

    /// <summary>Parses RTM_NEWROUTE and RTM_DELROUTE. Returns null for cached routes, those for one TOS, and other families.</summary>
    public static RouteEntry? Parse(ReadOnlySpan<byte> payload)
    {
        // struct rtmsg: family, lengths of destination and source, TOS, table, protocol, scope, type, flags.
        if (Route.Parse(payload) is not { } route || payload[0] is not (NetlinkRequests.FamilyIPv4 or NetlinkRequests.FamilyIPv6))
            return null;
        uint flags = BitConverter.ToUInt32(payload[8..]);
        if (payload[3] != 0 || (flags & Cloned) != 0)
            return null;
        ReadOnlySpan<byte> attributes = payload[HeadSize..];
        return new RouteEntry(
            payload[0] == NetlinkRequests.FamilyIPv6,
            NetlinkAttributes.FindNumber(attributes, 15) ?? payload[4], // RTA_TABLE
            Prefix.Of(NetlinkAttributes.Find(attributes, 1), payload[1]), // RTA_DST
            route.Type,
            route.Ifindex != 0 && (flags & Dead) == 0 ? [new RouteHop(route.Ifindex, route.Gateway)] : ParseMultipath(payload))
        {
            Source = Prefix.Of(NetlinkAttributes.Find(attributes, 2), payload[2]), // RTA_SRC
            Metric = NetlinkAttributes.FindNumber(attributes, 6) ?? 0, // RTA_PRIORITY
            Preference = NetlinkAttributes.Find(attributes, 20) switch { [1] => 1, [3] => -1, _ => 0 }, // RTA_PREF
            Protocol = payload[5],
            NextHopId = NetlinkAttributes.FindNumber(attributes, 30) ?? 0, // RTA_NH_ID
        };
    }

    /// <summary>Returns the hops in RTA_MULTIPATH that are not dead.</summary>
    public static ImmutableArray<RouteHop> ParseMultipath(ReadOnlySpan<byte> payload)
    {
        List<RouteHop> found = [];
        // struct rtnexthop: length, flags, weight and interface, then the attributes of a route.
        for (ReadOnlySpan<byte> hops = NetlinkAttributes.Find(payload[HeadSize..], 9); hops.Length >= HopHeadSize;)
        {
            int length = BitConverter.ToUInt16(hops);
            if (length < HopHeadSize || length > hops.Length)
                break;
            IPAddress? gateway = Route.Parse([.. payload[..HeadSize], .. hops[HopHeadSize..length]])?.Gateway;
            if ((hops[2] & Dead) == 0)
                found.Add(new RouteHop(BitConverter.ToInt32(hops[4..]), gateway, hops[3] + 1));
            hops = hops[length..];
        }

        return [.. found];
    }
}
