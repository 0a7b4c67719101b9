using System.Net;
using System.Net.Sockets;

namespace GaleLb;

/// <summary>
/// A TCP port at which a test may listen or not. It stays bound until the end, so that no other test listens there meanwhile.
/// </summary>
internal sealed class LocalPort : IDisposable
{
    private readonly Socket _reserved = Bind(0);
    private Socket? _listening;

    public int Number => ((IPEndPoint)_reserved.LocalEndPoint!).Port;

    public void Open()
    {
        _listening = Bind(Number);
        _listening.Listen();
    }

    public void Close()
    {
        // A process that another test starts at this moment has a copy of the socket. Only Shutdown ends listening for all copies.
        _listening?.Shutdown(SocketShutdown.Both);
        _listening?.Dispose();
        _listening = null;
    }

    public void Dispose()
    {
        Close();
        _reserved.Dispose();
    }

    private static Socket Bind(int port)
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        // On Linux, .NET sets SO_REUSEPORT as well, so that both sockets can have the port.
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
        return socket;
    }
}
