using System.Net;
using System.Net.Sockets;
using System.Text;

namespace GaleLb.DataPlane.Flows;

/// <summary>
/// Sends TCP segments without data from any source address, by the routes of the calling thread's network namespace. Needs CAP_NET_RAW. Not
/// thread-safe.
/// </summary>
/// <param name="device">The interface that the segments must leave through; null for any.</param>
internal sealed class SegmentSender(string? device) : IDisposable
{
    private const int LevelSocket = 1, BindToDevice = 25, SendBufferForce = 32;

    /// <summary>Segments for machines that do not answer ARP stay in the buffer for some seconds, and must leave room for others.</summary>
    private const int BufferBytes = 16 << 20;

    private readonly Dictionary<AddressFamily, Socket> _sockets = [];

    /// <summary>A segment without a route, or for a full queue, is lost as it could be on its way.</summary>
    /// <param name="gateway">The kernel finds the next hop for this address instead of the destination.</param>
    /// <exception cref="SocketException">The kernel does not let this process open a raw socket.</exception>
    public void Send(EmptySegment segment, IPAddress? gateway = null)
    {
        AddressFamily family = segment.Source.AddressFamily;
        if (!_sockets.TryGetValue(family, out Socket? socket))
            _sockets[family] = socket = Open(family);
        try
        {
            socket.SendTo(segment.ToPacket(), new IPEndPoint(gateway ?? segment.Destination.Address, 0));
        }
        catch (SocketException)
        {
            // The caller repeats it.
        }
    }

    public void Dispose()
    {
        foreach (Socket socket in _sockets.Values)
            socket.Dispose();
    }

    private Socket Open(AddressFamily family)
    {
        Socket socket = new(family, SocketType.Raw, ProtocolType.Raw) { Blocking = false };
        try
        {
            if (device is not null)
                socket.SetRawSocketOption(LevelSocket, BindToDevice, Encoding.UTF8.GetBytes(device));
            socket.SetRawSocketOption(LevelSocket, SendBufferForce, BitConverter.GetBytes(BufferBytes));
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            throw;
        }
    }
}
