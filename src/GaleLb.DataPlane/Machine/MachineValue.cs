using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Machine;

/// <summary>Creates the content of the maps machine and own_addresses. Pure.</summary>
internal static class MachineValue
{
    /// <summary>Leaves out other interfaces: a remote client may have the same address as a bridge for containers.</summary>
    public static IPAddress[] Addresses(NetworkSnapshot network, ImmutableArray<Link> publicLinks, Link privateLink)
    {
        IEnumerable<int> ifindexes = publicLinks.Append(privateLink).Select(link => link.Ifindex).Append(Link.LoopbackIfindex);
        IEnumerable<IPAddress> assigned = ifindexes.SelectMany(network.AddressesOf).Select(a => a.Address);
        return [.. assigned.Where(a => !IPAddress.IsLoopback(a) && !a.IsIPv6LinkLocal).Distinct().Take(GaleLimit.OwnAddressesMax)];
    }

    /// <param name="former">The value in the map.</param>
    public static GaleMachine Build(
        ImmutableArray<Link> publicLinks, Link privateLink, IEnumerable<IPAddress> addresses, in GaleMachine former = default)
    {
        Link publicLink = PublicLinks.FirstWorking(publicLinks);
        GaleMachine value = new()
        {
            PublicMac = publicLink.Mac,
            PrivateMac = privateLink.Mac,
            PublicMtu = ushort.CreateSaturating(publicLink.Mtu),
            PrivateMtu = ushort.CreateSaturating(privateLink.Mtu),
            FixedSourceV4 = GaleAddress.From(FixedSources.V4),
            FixedSourceV6 = GaleAddress.From(FixedSources.V6),
            UsualV4 = former.UsualV4,
            UsualV6 = former.UsualV6,
        };
        foreach (IPAddress address in addresses)
        {
            ushort ending = BinaryPrimitives.ReadUInt16BigEndian(address.GetAddressBytes().AsSpan()[^2..]);
            value.Endings[(ending >> 6) % GaleLimit.EndingWords] |= 1ul << (ending & 63);
        }

        Place(publicLinks, former.PublicLinks, value.PublicLinks);
        return value;
    }

    /// <summary>Each interface keeps its element, because programs read the map while it is written.</summary>
    private static void Place(ImmutableArray<Link> links, ReadOnlySpan<GaleLink> former, Span<GaleLink> elements)
    {
        List<int> indexes = [.. former.ToArray().Select(element => (int)element.Ifindex)];
        foreach (Link link in links.OrderByDescending(link => indexes.Contains(link.Ifindex)))
        {
            int position = indexes.IndexOf(link.Ifindex);
            elements[position >= 0 ? position : elements.IndexOf(default(GaleLink))] =
                new GaleLink { Ifindex = (uint)link.Ifindex, Mac = link.Mac, Mtu = ushort.CreateSaturating(link.Mtu) };
        }
    }
}
