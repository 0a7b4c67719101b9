using System.Net.Sockets;

namespace GaleLb.Checks;

/// <summary>Creates the sockets of checks. They close with a reset, which leaves no connection in TIME_WAIT.</summary>
public static class ProbeSocket
{
    /// <summary>TCP_QUICKACK of Linux.</summary>
    private const int QuickAck = 12;

    public static Socket Create(AddressFamily family) =>
        new(family, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, LingerState = new LingerOption(true, 0) };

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
        Socket socket = Create(family);
        socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, QuickAck, BitConverter.GetBytes(0));
        return socket;
    }
}
