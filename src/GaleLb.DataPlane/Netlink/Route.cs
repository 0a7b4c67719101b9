using System.Buffers.Binary;
using System.Net;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Netlink;

/// <summary>The route types that this project distinguishes (RTN_* in linux/rtnetlink.h).</summary>
public enum RouteType : byte
{
    Unspecified = 0,
    Unicast = 1,
    Local = 2,
    Broadcast = 3,
    Multicast = 5,
    Blackhole = 6,
    Unreachable = 7,
    Prohibit = 8,
    Throw = 9,
}

/// <summary>The kernel's route to an address.</summary>
/// <param name="Gateway">Null if the address is directly reachable on the link.</param>
/// <param name="Mtu">The MTU of the route; null if only that of the interface applies.</param>
public sealed record Route(RouteType Type, int Ifindex, IPAddress? Gateway, IPAddress? PreferredSource, uint? Mtu)
{
    private const int HeadSize = 12;

    /// <summary>Why the kernel returned no route; null if it did.</summary>
    public string? Refusal { get; private init; }

    /// <summary>Requests the route to an address from the kernel.</summary>
    /// <exception cref="BpfException">The kernel had no time or memory for the request. Try again later.</exception>
    public static Route Ask(NetlinkSocket.Requester request, IPAddress address, int ifindex = 0, IPAddress? source = null)
    {
        Route? route = null;
        try
        {
            request(
                NetlinkRequests.GetRoute(address, ifindex, source),
                (in NetlinkMessage m) => route = m.Type == NetlinkType.NewRoute ? Parse(m.Payload) : null,
                $"ask for the route to {address}");
        }
        catch (BpfException e) when (e.Errno is not (Errno.EINTR or Errno.EAGAIN or Errno.ENOMEM or Errno.ENOBUFS))
        {
            // The address is unreachable, prohibited or blackholed, or this kernel does not support its IP version. This must affect only
            // one node.
            return Refused(Errno.Describe(e.Errno));
        }

        return route ?? Refused("the kernel returned no route");
    }

    public static Route Refused(string why) => new(RouteType.Unspecified, 0, null, null, null) { Refusal = why };

    /// <summary>Parses RTM_NEWROUTE. Returns null if the message is truncated.</summary>
    public static Route? Parse(ReadOnlySpan<byte> payload)
    {
        if (payload.Length < HeadSize)
            return null;
        int ifindex = 0;
        IPAddress? gateway = null;
        IPAddress? source = null;
        uint? mtu = null;
        NetlinkAttributes attributes = new(payload[HeadSize..]);
        while (attributes.MoveNext())
        {
            ReadOnlySpan<byte> value = attributes.Value;
            switch (attributes.Type)
            {
                case 4 when value.Length >= 4: // RTA_OIF
                    ifindex = BinaryPrimitives.ReadInt32LittleEndian(value);
                    break;
                case 5 when value.Length is 4 or 16: // RTA_GATEWAY
                    gateway = new IPAddress(value);
                    break;
                case 7 when value.Length is 4 or 16: // RTA_PREFSRC
                    source = new IPAddress(value);
                    break;
                case 8: // RTA_METRICS
                    mtu = ParseMtu(value);
                    break;
                case 18 when value.Length is 6 or 18: // RTA_VIA: a gateway of the other family, as IPv4 over IPv6
                    gateway = new IPAddress(value[2..]);
                    break;
                default:
                    break;
            }
        }

        return new Route((RouteType)payload[7], ifindex, gateway, source, mtu);
    }

    private static uint? ParseMtu(ReadOnlySpan<byte> metrics)
    {
        NetlinkAttributes attributes = new(metrics);
        while (attributes.MoveNext())
        {
            // RTAX_MTU
            if (attributes.Type == 2 && attributes.Value.Length >= 4)
                return BinaryPrimitives.ReadUInt32LittleEndian(attributes.Value);
        }

        return null;
    }
}
