using System.Buffers.Binary;
using System.Collections.Immutable;

namespace GaleLb.DataPlane.Netlink;

/// <summary>Counts the established TCP connections to ports of this host, in the network namespace of the calling thread.</summary>
public static class ConnectionCounter
{
    /// <exception cref="Native.BpfException">The kernel returned an errno.</exception>
    public static uint Count(ImmutableArray<PortRange> ports)
    {
        using NetlinkSocket socket = NetlinkSocket.OpenDiagnostics();

        // For a single port, the kernel filters the connections itself and does not list all others.
        ushort only = ports is [{ Count: 1 }] ? ports[0].First : (ushort)0;
        uint count = 0;
        socket.RequestEach(NetlinkRequests.DumpEstablished(isIPv6: false, only), Receive, "count IPv4 connections");
        socket.RequestEach(NetlinkRequests.DumpEstablished(isIPv6: true, only), Receive, "count IPv6 connections");
        return count;

        void Receive(in NetlinkMessage message)
        {
            // struct inet_diag_msg: family, state, timer, retransmissions, then the id of the socket, which begins with its port.
            ushort port = BinaryPrimitives.ReadUInt16BigEndian(message.Payload[4..]);
            foreach (PortRange range in ports)
            {
                if (!range.Contains(port))
                    continue;
                count++;
                return;
            }
        }
    }
}
