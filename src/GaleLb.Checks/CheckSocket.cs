using System.Net.Sockets;

namespace GaleLb.Checks;

/// <summary>Creates the sockets of checks.</summary>
public static class CheckSocket
{
    /// <summary>TCP_QUICKACK and TCP_USER_TIMEOUT of Linux.</summary>
    private const int QuickAck = 12, UserTimeout = 18;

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

    /// <summary>Makes a connection that waits for a server fail within 8 s after that server's machine has fallen silent.</summary>
    internal static void KeepAlive(Socket socket)
    {
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 5);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 1);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 3);
        socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, UserTimeout, BitConverter.GetBytes(8_000));
    }
}
