using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Probes;

/// <summary>Collects the signs of life of a machine while a check of it runs.</summary>
public static class LifeSignListener
{
    private const int HeaderSize = 8, TokenSize = 8;

    /// <summary>The socket gets all ICMP packets of the machine, and only so many are read.</summary>
    private const int PacketsMax = 64;

    /// <summary>Sends one echo request, and reads its answer and the kernel's neighbour entry when the check has ended.</summary>
    /// <param name="confirms">
    /// Makes the kernel ask for the MAC address now. Otherwise, its entry counts, which can be a minute old: switches may limit ARP.
    /// </param>
    /// <exception cref="BpfException">The kernel had no memory or file descriptor.</exception>
    public static async Task<MachineSigns> ListenAsync(IPAddress address, bool confirms, Task check)
    {
        using NetlinkSocket netlink = NetlinkSocket.OpenForChanges();
        Route route = Route.Ask(netlink.Request, address);
        if (route.Type == RouteType.Local)
            return new MachineSigns(LifeSigns.Neighbour) { IsLocal = true };
        NeighbourKey? key = route is { Type: RouteType.Unicast, Gateway: null } ? new(route.Ifindex, address) : null;
        if (confirms && ReadEntry() is { IsUsable: true } known)
            Confirm(netlink, known.Key);
        byte[] request = NewEchoRequest(address.AddressFamily);
        using Socket? echo = Send(request, address);

        await check.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        Neighbour? entry = ReadEntry();
        bool isResolved = confirms ? entry?.State == NeighbourState.Reachable : entry?.IsUsable == true;
        LifeSigns given = isResolved ? LifeSigns.Neighbour : LifeSigns.None;
        if (echo is not null && IsAnswered(echo, request.AsSpan(HeaderSize)))
            given |= LifeSigns.Echo;
        return new MachineSigns(given) { IsUnresolved = entry?.State is NeighbourState.Incomplete or NeighbourState.Failed };

        // A fixed entry says nothing about the machine, and must not be changed.
        Neighbour? ReadEntry() =>
            key is { } onLink && Neighbour.Ask(netlink.Request, onLink) is { IsFixed: false } found ? found : null;
    }

    private static void Confirm(NetlinkSocket netlink, NeighbourKey key)
    {
        try
        {
            netlink.Request(NetlinkRequests.ProbeNeighbour(key), (in NetlinkMessage _) => { }, $"confirm {key.Address}");
        }
        catch (BpfException e) when (e.Errno is Errno.ENOENT or Errno.EINVAL or Errno.EPERM)
        {
            // The entry has just become invalid, or this is a witness without CAP_NET_ADMIN. The kernel then asks by its own schedule.
        }
    }

    /// <summary>See RFC 792 and RFC 4443, section 4.1. For IPv6, the kernel replaces the checksum.</summary>
    private static byte[] NewEchoRequest(AddressFamily family)
    {
        byte[] request = new byte[HeaderSize + TokenSize];
        request[0] = family == AddressFamily.InterNetwork ? (byte)8 : (byte)128;
        Random.Shared.NextBytes(request.AsSpan(4));
        int sum = request.Select((value, at) => at % 2 == 0 ? value << 8 : value).Sum();
        // The remainder is the sum in ones' complement.
        int checksum = 0xFFFF - (sum % 0xFFFF);
        (request[2], request[3]) = ((byte)(checksum >> 8), (byte)checksum);
        return request;
    }

    /// <summary>Returns null if CAP_NET_RAW, a route or this machine's firewall does not let the request out.</summary>
    private static Socket? Send(byte[] request, IPAddress address)
    {
        Socket? socket = null;
        try
        {
            ProtocolType icmp = address.AddressFamily == AddressFamily.InterNetwork ? ProtocolType.Icmp : ProtocolType.IcmpV6;
            socket = new Socket(address.AddressFamily, SocketType.Raw, icmp);
            socket.Connect(address, 0);
            socket.Blocking = false;
            socket.Send(request);
            return socket;
        }
        catch (SocketException error)
        {
            socket?.Dispose();
            if (error.SocketErrorCode == SocketError.TooManyOpenSockets)
                throw;
            return null;
        }
    }

    /// <summary>A firewall of the machine that rejects the request quotes it, which is an answer too.</summary>
    private static bool IsAnswered(Socket socket, ReadOnlySpan<byte> token)
    {
        Span<byte> packet = stackalloc byte[256];
        for (int i = 0; i < PacketsMax; i++)
        {
            int length = socket.Receive(packet, SocketFlags.None, out SocketError error);
            if (error == SocketError.WouldBlock)
                return false;
            if (packet[..length].IndexOf(token) >= 0)
                return true;
        }

        return false;
    }
}
