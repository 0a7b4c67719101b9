using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Machine;

/// <summary>
/// Notices TCP clients of a service that arrive on an interface without packet programs. A raw socket at a service address gets only what
/// the programs have not taken, so forwarded packets cost nothing. Not thread-safe.
/// </summary>
internal sealed class StrayClients : IDisposable
{
    /// <summary>Of each IP version. Routers treat all addresses alike, and the kernel compares its own segments with each socket.</summary>
    private const int AddressesMax = 4;
    private const int PacketsMax = 16;
    private const byte Syn = 0x02, Ack = 0x10;

    private readonly Dictionary<IPAddress, Socket> _sockets = [];

    /// <summary>Returns the interface indexes of some clients that the kernel has received since the last call.</summary>
    /// <param name="addresses">The service addresses that are on this machine.</param>
    /// <exception cref="SocketException">The kernel refused.</exception>
    public List<int> Take(IEnumerable<IPAddress> addresses, IEnumerable<ServiceRow> services)
    {
        IEnumerable<ServiceRow> rows = services.Where(row => row is { Protocol: Protocol.Tcp, Address: not null });
        IEnumerable<IPAddress> present = rows.Select(row => row.Address!).Intersect(addresses);
        SetAddresses([.. present.GroupBy(a => a.AddressFamily).SelectMany(a => a.Take(AddressesMax))]);
        return
        [
            .. from pair in _sockets
               from syn in Read(pair.Value)
               from row in rows
               where pair.Key.Equals(row.Address) && row.Has(syn.Port)
               select syn.Ifindex,
        ];
    }

    public void Dispose() => SetAddresses([]);

    private static IEnumerable<(ushort Port, int Ifindex)> Read(Socket socket)
    {
        for (int i = 0; i < PacketsMax && socket.Poll(0, SelectMode.SelectRead); i++)
        {
            byte[] packet = new byte[80];
            SocketFlags flags = SocketFlags.None;
            EndPoint sender = socket.LocalEndPoint!;
            socket.ReceiveMessageFrom(packet, ref flags, ref sender, out IPPacketInformation arrival);
            // Only IPv4 sockets get the IP header.
            int tcp = socket.AddressFamily == AddressFamily.InterNetwork ? (packet[0] & 0xf) * 4 : 0;
            // Until it is bound, a socket gets the segments for all addresses.
            if ((packet[tcp + 13] & (Syn | Ack)) == Syn && ((IPEndPoint)socket.LocalEndPoint!).Address.Equals(arrival.Address))
                yield return (BinaryPrimitives.ReadUInt16BigEndian(packet.AsSpan(tcp + 2)), arrival.Interface);
        }
    }

    private static Socket Open(IPAddress address)
    {
        Socket socket = new(address.AddressFamily, SocketType.Raw, ProtocolType.Tcp) { ReceiveBufferSize = 4096, Blocking = false };
        try
        {
            SocketOptionLevel level = address.AddressFamily == AddressFamily.InterNetwork ? SocketOptionLevel.IP : SocketOptionLevel.IPv6;
            socket.SetSocketOption(level, SocketOptionName.PacketInformation, true);
            socket.Bind(new IPEndPoint(address, 0));
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            throw;
        }
    }

    private void SetAddresses(IPAddress[] addresses)
    {
        foreach (IPAddress gone in _sockets.Keys.Except(addresses).ToArray())
        {
            _sockets[gone].Dispose();
            _sockets.Remove(gone);
        }

        foreach (IPAddress address in addresses.Where(address => !_sockets.ContainsKey(address)))
        {
            try
            {
                _sockets[address] = Open(address);
            }
            catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressNotAvailable)
            {
                // The address has just been withdrawn. The next call tries again.
            }
        }
    }
}
