using System.Buffers.Binary;

namespace GaleLb.DataPlane.Netlink;

/// <summary>What the sockets of this machine show of its routing daemon.</summary>
/// <param name="Connections">
/// The number of TCP connections with routers on which both sides have spoken. The kernel of a daemon that hangs still accepts one.
/// </param>
public readonly record struct BgpSockets(bool Listens, int Connections)
{
    /// <summary>The size of struct inet_diag_msg, and its attributes INET_DIAG_INFO, INET_DIAG_TOS and INET_DIAG_TCLASS.</summary>
    private const int MessageSize = 72, Info = 2, TypeOfService = 5, TrafficClass = 6;

    private const byte Extensions = (1 << (Info - 1)) | (1 << (TypeOfService - 1)) | (1 << (TrafficClass - 1));

    /// <summary>The offsets of tcpi_data_segs_in and tcpi_data_segs_out in struct tcp_info.</summary>
    private const int SegmentsIn = 152, SegmentsOut = 156;

    /// <summary>The DSCP CS6.</summary>
    private const int NetworkControl = 48;

    /// <summary>
    /// Whether a daemon without <see cref="Connections"/> may have a session at another port: a connection is marked as network control, as
    /// BIRD and FRR mark theirs.
    /// </summary>
    public bool HasMarkedConnection { get; init; }

    /// <exception cref="Native.BpfException">The kernel returned an errno.</exception>
    internal static BgpSockets Read(ushort port = 179)
    {
        using NetlinkSocket socket = NetlinkSocket.OpenDiagnostics();
        bool listens = Count(isIPv6 => NetlinkRequests.DumpListeners(isIPv6, port), static _ => true) > 0;
        int connections = CountEstablished(port, 0, HasExchangedData) + CountEstablished(0, port, HasExchangedData);
        return new(listens, connections)
        {
            HasMarkedConnection = listens && connections == 0 && CountEstablished(0, 0, one => IsMarked(one) && HasExchangedData(one)) > 0,
        };

        int CountEstablished(ushort local, ushort remote, Func<ReadOnlySpan<byte>, bool> counts) =>
            Count(isIPv6 => NetlinkRequests.DumpEstablished(isIPv6, local, remote, Extensions), counts);

        int Count(Func<bool, byte[]> request, Func<ReadOnlySpan<byte>, bool> counts)
        {
            int count = 0;
            foreach (bool isIPv6 in (bool[])[false, true])
            {
                socket.RequestEach(
                    request(isIPv6), (in NetlinkMessage one) => count += counts(one.Payload[MessageSize..]) ? 1 : 0,
                    "list the sockets of BGP");
            }

            return count;
        }
    }

    private static bool HasExchangedData(ReadOnlySpan<byte> attributes)
    {
        ReadOnlySpan<byte> info = NetlinkAttributes.Find(attributes, Info);
        return info.Length >= SegmentsOut + sizeof(uint) && BinaryPrimitives.ReadUInt32LittleEndian(info[SegmentsIn..]) > 0
            && BinaryPrimitives.ReadUInt32LittleEndian(info[SegmentsOut..]) > 0;
    }

    private static bool IsMarked(ReadOnlySpan<byte> attributes) =>
        IsNetworkControl(NetlinkAttributes.Find(attributes, TypeOfService))
        || IsNetworkControl(NetlinkAttributes.Find(attributes, TrafficClass));

    private static bool IsNetworkControl(ReadOnlySpan<byte> field) => field is [var value] && value >> 2 == NetworkControl;
}
