using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Machine;

/// <summary>
/// Joins the solicited-node multicast groups of IPv6 addresses that are on no interface. NICs and switches deliver neighbour solicitations
/// only to members. Each group has a socket, because the kernel limits the groups of one. Not thread-safe.
/// </summary>
internal sealed class SolicitedGroups : IDisposable
{
    private readonly Dictionary<NeighbourKey, Socket> _joined = [];

    /// <summary>Joins the groups of these addresses, and leaves all others.</summary>
    /// <exception cref="SocketException">The kernel refused.</exception>
    public void SetAddresses(IEnumerable<NeighbourKey> addresses)
    {
        HashSet<NeighbourKey> wanted = [.. addresses.Where(key => key.Address.AddressFamily == AddressFamily.InterNetworkV6)];
        foreach (NeighbourKey key in _joined.Keys.Except(wanted).ToArray())
        {
            _joined[key].Dispose();
            _joined.Remove(key);
        }

        foreach (NeighbourKey key in wanted.Where(key => !_joined.ContainsKey(key)))
            _joined[key] = Join(Announcement.SolicitedGroup(key.Address), key.Ifindex);
    }

    public void Dispose() => SetAddresses([]);

    private static Socket Join(IPAddress group, int ifindex)
    {
        Socket socket = new(AddressFamily.InterNetworkV6, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            socket.SetSocketOption(SocketOptionLevel.IPv6, SocketOptionName.AddMembership, new IPv6MulticastOption(group, ifindex));
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            throw;
        }
    }
}
