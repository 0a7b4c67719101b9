using System.Net;
using System.Net.Sockets;

namespace GaleLb.DataPlane.Probes;

/// <summary>Sends echo requests to one machine, and later reads which of them were answered. Not thread-safe.</summary>
internal sealed class EchoSocket(Socket socket, IPAddress target) : IDisposable
{
    private const int HeaderSize = 8, TokenSize = 8;

    /// <summary>The socket gets all ICMP packets of the machine, and only so many are read.</summary>
    private const int PacketsMax = 64;

    /// <summary>IP_MTU and IPV6_MTU of Linux.</summary>
    private const int MtuOfFour = 14, MtuOfSix = 24;

    private readonly List<byte[]> _tokens = [];

    /// <summary>Whether the other machine is this one.</summary>
    public bool IsLocal => ((IPEndPoint)socket.LocalEndPoint!).Address.Equals(target);

    private bool IsFour => socket.AddressFamily == AddressFamily.InterNetwork;

    /// <summary>Returns null if CAP_NET_RAW or a route is missing.</summary>
    public static EchoSocket? Open(IPAddress address)
    {
        Socket? opened = null;
        try
        {
            ProtocolType icmp = address.AddressFamily == AddressFamily.InterNetwork ? ProtocolType.Icmp : ProtocolType.IcmpV6;
            opened = new Socket(address.AddressFamily, SocketType.Raw, icmp);
            opened.Connect(address, 0);
            opened.Blocking = false;
            return new EchoSocket(opened, address);
        }
        catch (SocketException error)
        {
            opened?.Dispose();
            if (error.SocketErrorCode == SocketError.TooManyOpenSockets)
                throw;
            return null;
        }
    }

    /// <summary>A request that this machine's firewall does not let out just stays unanswered.</summary>
    /// <param name="length">That of the IP packet, as far as the route allows it.</param>
    public void Send(int length = 0)
    {
        Span<byte> mtu = stackalloc byte[sizeof(int)];
        socket.GetRawSocketOption((int)(IsFour ? SocketOptionLevel.IP : SocketOptionLevel.IPv6), IsFour ? MtuOfFour : MtuOfSix, mtu);
        byte[] request = NewRequest(Math.Max(HeaderSize + TokenSize, Math.Min(length, BitConverter.ToInt32(mtu)) - (IsFour ? 20 : 40)));
        _tokens.Add(request[HeaderSize..(HeaderSize + TokenSize)]);
        socket.Send(request, SocketFlags.None, out _);
    }

    /// <summary>Returns for each request whether it was answered.</summary>
    /// <param name="countsErrors">Whether an error that quotes it counts too, as from a firewall. Machines limit the rate of these.</param>
    public bool[] ReadAnswered(bool countsErrors)
    {
        bool[] answered = new bool[_tokens.Count];
        Span<byte> buffer = stackalloc byte[256];
        for (int i = 0; i < PacketsMax; i++)
        {
            int length = socket.Receive(buffer, SocketFlags.None, out SocketError error);
            if (error == SocketError.WouldBlock)
                break;
            // Only IPv4 delivers its own header too.
            ReadOnlySpan<byte> message = buffer[Math.Min(length, IsFour ? 4 * (buffer[0] & 15) : 0)..length];
            bool counts = countsErrors || message.StartsWith(IsFour ? (byte)0 : (byte)129);
            for (int request = 0; request < answered.Length; request++)
                answered[request] |= counts && message.IndexOf(_tokens[request]) >= 0;
        }

        return answered;
    }

    public void Dispose() => socket.Dispose();

    /// <summary>See RFC 792 and RFC 4443, section 4.1. For IPv6, the kernel replaces the checksum.</summary>
    private byte[] NewRequest(int length)
    {
        byte[] request = new byte[length];
        request[0] = IsFour ? (byte)8 : (byte)128;
        Random.Shared.NextBytes(request.AsSpan(4..(HeaderSize + TokenSize)));
        int sum = request.Take(HeaderSize + TokenSize).Select((value, at) => at % 2 == 0 ? value << 8 : value).Sum();
        // The remainder is the sum in ones' complement.
        int checksum = 0xFFFF - (sum % 0xFFFF);
        (request[2], request[3]) = ((byte)(checksum >> 8), (byte)checksum);
        return request;
    }
}
