using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Addresses;

/// <summary>
/// The networks in which neighbours of the private interface find an address by ARP or neighbour discovery. None is ever forgotten,
/// because an interface that is down for a moment loses its routes and its IPv6 addresses. One thread may follow while others read.
/// </summary>
internal sealed class PrivateSegment(int ifindex)
{
    private const int RoutesMax = 10_000, RouteHeadSize = 12;
    private const byte MainTable = 254;

    private volatile ImmutableHashSet<IPNetwork> _subnets = [], _onLink = [];

    /// <summary>False while the interface has had no address of this IP version, since its subnet may be yet to come.</summary>
    public bool IsOutside(IPAddress address)
    {
        ImmutableHashSet<IPNetwork> subnets = _subnets;
        return subnets.Any(subnet => subnet.BaseAddress.AddressFamily == address.AddressFamily)
            && !subnets.Concat(_onLink).Any(network => network.Contains(address));
    }

    /// <param name="network">Without the addresses that move.</param>
    public void Follow(NetworkSnapshot network)
    {
        IPNetwork[] subnets =
            [.. network.AddressesOf(ifindex).Where(a => a.IsGlobal).Select(a => new IPNetwork(a.Address, a.PrefixLength))];
        if (_subnets.IsSupersetOf(subnets))
            return;
        // An address from DHCPv6 has no subnet. A route names its network.
        foreach (bool isIPv6 in new[] { false, true })
        {
            using NetlinkSocket socket = NetlinkSocket.OpenForChanges();
            socket.RequestEach(NetlinkRequests.DumpRoutes(isIPv6), AddIfOnLink, "list the routes", RoutesMax);
        }

        _subnets = _subnets.Union(subnets);
    }

    private void AddIfOnLink(in NetlinkMessage message)
    {
        if (Route.Parse(message.Payload) is not { Type: RouteType.Unicast, Gateway: null } route || route.Ifindex != ifindex)
            return;
        byte prefixLength = message.Payload[1], table = message.Payload[4];
        NetlinkAttributes attributes = new(message.Payload[RouteHeadSize..]);
        while (table == MainTable && attributes.MoveNext())
        {
            // RTA_DST, which a default route lacks.
            if (attributes.Type == 1 && attributes.Value.Length is 4 or 16)
                _onLink = _onLink.Add(new IPNetwork(new IPAddress(attributes.Value), prefixLength));
        }
    }
}
