using System.Net;
using System.Net.Sockets;

namespace GaleLb.Rpc.Server;

/// <summary>Opens sockets on addresses that were read from an interface, and that may be gone or not usable yet.</summary>
public static class ListenSocket
{
    /// <summary>IP_FREEBIND of Linux, which applies to IPv6 sockets too.</summary>
    private const int FreeBind = 15;

    /// <summary>
    /// Binds a TCP socket, also if this machine does not have the address now. The socket works whenever the machine has it.
    /// </summary>
    /// <exception cref="SocketException">The port is in use, or the kernel refused.</exception>
    public static Socket Bind(EndPoint endPoint)
    {
        Socket socket = new(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.SetRawSocketOption((int)SocketOptionLevel.IP, FreeBind, BitConverter.GetBytes(1));
            socket.Bind(endPoint);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
