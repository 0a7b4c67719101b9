using System.Net;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.Node.SecondAddress;

/// <summary>An address of this machine, with the flags that the kernel reports for it.</summary>
internal sealed record HostAddress(InterfaceAddress Entry, byte Flags)
{
    /// <summary>IFA_F_TEMPORARY, which is IFA_F_SECONDARY with IPv4, IFA_F_DADFAILED and IFA_F_TENTATIVE.</summary>
    private const byte Unsteady = 0x01 | 0x08 | 0x40;

    public static IReadOnlyList<HostAddress> ReadAll()
    {
        List<HostAddress> addresses = [];
        using NetlinkSocket socket = NetlinkSocket.Open();
        socket.Request(
            NetlinkRequests.DumpAddresses(),
            (in NetlinkMessage message) =>
            {
                if (message.Type == NetlinkType.NewAddress && InterfaceAddress.Parse(message.Payload) is { } address)
                    addresses.Add(new HostAddress(address, message.Payload[2]));
            },
            "list the addresses of the network interfaces");
        return addresses;
    }

    /// <summary>Chooses an address of the other IP version on the interface of the first one; null if none is likely to last.</summary>
    /// <param name="present">The last choice. It stays unless another one is better.</param>
    /// <param name="allowed">If no address is in these networks, another one is chosen, so that the replica names the obstacle.</param>
    public static IPAddress? Choose(
        IReadOnlyList<HostAddress> all, IPAddress first, IPAddress? present, IReadOnlySet<string> ofServices, IPNetwork[] allowed)
    {
        int? ifindex = all.FirstOrDefault(one => one.Entry.Address.Equals(first))?.Entry.Ifindex;
        IEnumerable<InterfaceAddress> steady = all.Where(one => (one.Flags & Unsteady) == 0).Select(one => one.Entry);
        IEnumerable<InterfaceAddress> candidates = steady
            .Where(one => one.Ifindex == ifindex && one.Address.AddressFamily != first.AddressFamily)
            .Where(one => one is { IsGlobal: true, IsMoving: false } && !ofServices.Contains(one.Address.ToString()))
            .Where(one => !one.IsDeprecated || one.Address.Equals(present));
        return candidates
            .OrderBy(one => (!allowed.Any(network => network.Contains(one.Address)), one.IsDeprecated, !one.Address.Equals(present)))
            // An address without a subnet is often one that moves between machines.
            .ThenBy(one => (one.PrefixLength == 8 * one.Address.GetAddressBytes().Length, one.HasLifetime))
            .ThenBy(one => one.Address.ToString(), StringComparer.Ordinal).FirstOrDefault()?.Address;
    }
}
