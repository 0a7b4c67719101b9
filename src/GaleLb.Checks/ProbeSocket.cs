using System.Net.Sockets;

namespace GaleLb.Checks;

/// <summary>Creates the sockets of checks.</summary>
public static class ProbeSocket
{
    /// <summary>TCP_QUICKACK of Linux.</summary>
    private const int QuickAck = 12;

    internal static Socket Create(AddressFamily family, bool isUdp) =>
        isUdp ? new(family, SocketType.Dgram, ProtocolType.Udp) : new(family, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };

    /// <summary>
    /// Creates a socket whose connection the server does not see, if it sends nothing and is closed within 200 ms. Linux delays the last
    /// packet of the handshake for that long, and the reset takes its place.
    /// </summary>
    /// <remarks>
    /// After many connections that end without a login, MariaDB refuses all connections from an address. With L4, the clients have that
    /// address too.
    /// </remarks>
    public static Socket CreateUnseen(AddressFamily family)
    {
        Socket socket = Create(family, isUdp: false);
        socket.LingerState = new LingerOption(true, 0);
        socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, QuickAck, BitConverter.GetBytes(0));
        return socket;
    }
}
