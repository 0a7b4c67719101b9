using System.Buffers.Binary;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Netlink;

/// <summary>The XDP features of an interface (enum netdev_xdp_act of linux/netdev.h).</summary>
[Flags]
public enum XdpFeatures : ulong
{
    None = 0,

    /// <summary>Runs programs in the driver.</summary>
    Basic = 1,

    /// <summary>Redirects frames to other interfaces.</summary>
    Redirect = 2,

    /// <summary>
    /// Transmits frames that are redirected to it. Many drivers do so only while the interface has an XDP program itself.
    /// </summary>
    Transmit = 4,
}

/// <summary>Reads <see cref="XdpFeatures"/> from the kernel, which reports them since 6.3.</summary>
internal static class XdpFeaturesReader
{
    /// <summary>Returns null if the kernel does not report them.</summary>
    public static XdpFeatures? Read(int ifindex)
    {
        XdpFeatures? features = null;
        try
        {
            using NetlinkSocket socket = NetlinkSocket.OpenGeneric();
            NetlinkType family = default;
            socket.Request(
                NetlinkRequests.GetFamily("netdev"),
                // CTRL_ATTR_FAMILY_ID
                (in NetlinkMessage m) => family = (NetlinkType)BinaryPrimitives.ReadUInt16LittleEndian(Find(m.Payload, 1)),
                "find the netlink family netdev");
            socket.Request(
                NetlinkRequests.GetNetworkDevice(family, ifindex),
                // NETDEV_A_DEV_XDP_FEATURES
                (in NetlinkMessage m) => features = (XdpFeatures)BinaryPrimitives.ReadUInt64LittleEndian(Find(m.Payload, 3)),
                $"read the XDP features of interface {ifindex}");
        }
        catch (BpfException e) when (e.Errno is Errno.ENOENT or Errno.ENODEV)
        {
            // An older kernel has no such family; an interface that is gone has no features.
            return e.Errno == Errno.ENODEV ? XdpFeatures.None : null;
        }

        return features;
    }

    /// <summary>Returns the attribute with this type after the header of a generic message; zeros if it is missing.</summary>
    private static ReadOnlySpan<byte> Find(ReadOnlySpan<byte> payload, ushort type)
    {
        const int HeadSize = 4;
        NetlinkAttributes attributes = new(payload.Length < HeadSize ? default : payload[HeadSize..]);
        while (attributes.MoveNext())
        {
            if (attributes.Type == type)
                return attributes.Value;
        }

        return new byte[sizeof(ulong)];
    }
}
