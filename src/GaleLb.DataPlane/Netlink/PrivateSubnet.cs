using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Netlink;

/// <summary>The IPv6 subnet whose clients get their answers on the private interface. The default value contains no client.</summary>
internal readonly record struct PrivateSubnet(GaleAddress Address, GaleAddress Mask)
{
    /// <summary>Returns the first subnet of the private interface in which no public one has an address.</summary>
    public static PrivateSubnet Of(NetworkSnapshot network, IReadOnlyList<Link> publicLinks, Link privateLink)
    {
        InterfaceAddress? own = network.AddressesOf(privateLink.Ifindex).FirstOrDefault(address =>
            address is { IsGlobal: true, Address.AddressFamily: AddressFamily.InterNetworkV6, PrefixLength: > 0 and < 128 }
            && !publicLinks.SelectMany(link => network.AddressesOf(link.Ifindex)).Any(other => address.HasInSubnet(other.Address)));
        if (own is null)
            return default;
        byte[] mask = [.. Enumerable.Range(0, 16).Select(i => (byte)(0xFF00 >> Math.Clamp(own.PrefixLength - (8 * i), 0, 8)))];
        return new PrivateSubnet(GaleAddress.From(own.Address), GaleAddress.From(new IPAddress(mask)));
    }
}
