using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Addresses;

/// <summary>
/// The subnets of the private interface's addresses. None is ever forgotten, because an interface that is down for a moment loses its
/// IPv6 addresses. One thread may follow while others read.
/// </summary>
internal sealed class PrivateSegment(int ifindex)
{
    private volatile ImmutableHashSet<IPNetwork> _subnets = [];

    /// <summary>False while the interface has had no address of this IP version, since its subnet may be yet to come.</summary>
    public bool IsOutside(IPAddress address)
    {
        ImmutableHashSet<IPNetwork> subnets = _subnets;
        return subnets.Any(subnet => subnet.BaseAddress.AddressFamily == address.AddressFamily)
            && !subnets.Any(network => network.Contains(address));
    }

    /// <param name="network">Without the addresses that move.</param>
    public void SetNetwork(NetworkSnapshot network) => _subnets = _subnets.Union(
        network.AddressesOf(ifindex).Where(a => a.IsGlobal).Select(a => new IPNetwork(a.Address, a.PrefixLength)));
}
