using GaleLb.Bpf.Tests.Support;
using static System.Buffers.Binary.BinaryPrimitives;
using static GaleLb.Bpf.Tests.Fuzz.InvariantException;

namespace GaleLb.Bpf.Tests.Fuzz;

/// <content>Checks the header that nodes of some services get before the client's data, and the numbers that count it.</content>
internal sealed partial class PacketChecker
{
    private const byte PshFlag = 0x08;
    private static readonly byte[] Signature = "\r\n\r\n\0\r\nQUIT\n"u8.ToArray();

    private readonly Dictionary<FiveTuple, ProxiedConnection> _proxied = [];

    private ProxiedConnection Proxied(in FiveTuple client) => _proxied.TryGetValue(client, out ProxiedConnection? known)
        ? known
        : _proxied[client] = new ProxiedConnection(FiveTuple.IsIpv4(client.Source) ? 28u : 52u);

    private static bool HasHeader(FuzzService service, in FrameView view) =>
        service.Proxy && view.Protocol == PacketBuilder.Tcp && view.Fragment != FragmentKind.Later;

    /// <summary>As the specification describes it, section 2.2.</summary>
    private static byte[] HeaderOf(in FiveTuple client, bool ipv4)
    {
        byte[] addresses = new byte[ipv4 ? 8 : 32];
        FiveTuple.Write(addresses, client.Source, ipv4);
        FiveTuple.Write(addresses.AsSpan(addresses.Length / 2), client.Destination, ipv4);
        return
        [
            .. Signature, 0x21, ipv4 ? (byte)0x11 : (byte)0x21, 0, (byte)(addresses.Length + 4), .. addresses,
            (byte)(client.SourcePort >> 8), (byte)client.SourcePort, (byte)(client.DestinationPort >> 8), (byte)client.DestinationPort,
        ];
    }

    /// <summary>
    /// Returns the client's segment as the node must get it, but with the client's addresses: with a higher sequence number, with the
    /// header before or instead of its payload, or as an empty probe.
    /// </summary>
    /// <param name="after">The packet that left, from its IP header on.</param>
    /// <param name="hasOtherPayload">The segment has a checksum of its own.</param>
    private byte[] ForNode(ReadOnlySpan<byte> before, in FrameView view, ReadOnlySpan<byte> after, out bool hasOtherPayload)
    {
        int tcp = view.L4 - view.L3, headers = tcp + view.TcpHeader;
        byte[] header = HeaderOf(view.Tuple, view.IsIpv4);
        ProxiedConnection connection = Proxied(view.Tuple);
        bool hasData = view.IpLength > headers, isWhole = view.Fragment == FragmentKind.None;
        uint sequence = ReadUInt32BigEndian(before[(view.L4 + 4)..]), left = ReadUInt32BigEndian(after[(tcp + 4)..]);
        uint shifted = sequence + (uint)header.Length;
        byte[] prepared = [.. before];
        if ((view.TcpFlags & (SynFlag | RstFlag)) != 0)
            connection.Interrupt(view.TcpFlags, _ranMs);
        if ((view.TcpFlags & SynFlag) != 0)
        {
            Check(isWhole, ProxiedConnection.Rule, "further fragments may add data to a SYN");
            hasOtherPayload = EraseOptions(prepared, view) || hasData;
            return hasOtherPayload ? WithPayload(prepared, view, []) : prepared;
        }

        hasOtherPayload = false;
        if ((view.TcpFlags & RstFlag) != 0)
        {
            // The node may have no header yet, and does not need one any more.
            if (connection.IsAcknowledged || left != sequence)
                WriteUInt32BigEndian(prepared.AsSpan(view.L4 + 4), shifted);
            return prepared;
        }

        if (hasData && after.Length == view.IpLength + header.Length && after[headers..].StartsWith(Signature))
        {
            Check(!connection.IsAcknowledged, "a node gets one header", "it has acknowledged one");
            Check(sequence == (connection.Start ?? sequence), "the header comes first", "its sequence number is another");
            Check(!EraseOptions(prepared, view), ProxiedConnection.Rule, "an option may reorder the data");
            connection.SendHeader();
            connection.CheckSegment(shifted, ReadUInt32BigEndian(before[(view.L4 + 8)..]), hasData);
            hasOtherPayload = true;
            return Joined(before, view, header);
        }

        bool isHeader = after.Length == headers + header.Length && after[headers..].StartsWith(Signature);
        bool isProbe = after.Length == headers && isWhole && connection.WasDoubted && left == (connection.Start ?? left)
            && (hasData || left != shifted || IsBare(after, tcp));
        hasOtherPayload = isHeader || isProbe;
        if (!hasOtherPayload)
        {
            connection.CheckSegment(shifted, ReadUInt32BigEndian(before[(view.L4 + 8)..]), hasData);
            WriteUInt32BigEndian(prepared.AsSpan(view.L4 + 4), shifted);
            return prepared;
        }

        if (isProbe)
            return Replaced(before, view, after, []);
        Check(!connection.IsAcknowledged, "a node gets one header", "it has acknowledged one");
        Check(left == (connection.Start ?? left), "the header comes first", "its sequence number is another");
        connection.SendHeader();
        EraseOptions(prepared, view);
        return Replaced(prepared, view, after, header);
    }

    /// <summary>Whether an IP packet with TCP has only the flag ACK, no urgent pointer and a right checksum, as a probe has.</summary>
    private static bool IsBare(ReadOnlySpan<byte> packet, int tcp)
    {
        byte[] frame = [.. new byte[12], .. packet[0] >> 4 == 4 ? (ReadOnlySpan<byte>)[0x08, 0x00] : [0x86, 0xdd], .. packet];
        return packet[tcp + 13] == PacketBuilder.Ack && ReadUInt16BigEndian(packet[(tcp + 18)..]) == 0
            && FrameSums.Transport(frame, FrameView.Parse(frame)) == 0xffff;
    }

    /// <summary>Returns a segment with the header before its data. Its checksum stays right or wrong.</summary>
    private static byte[] Joined(ReadOnlySpan<byte> before, in FrameView view, byte[] header)
    {
        byte[] frame = WithPayload(before, view, [.. header, .. before[(view.L4 + view.TcpHeader)..(view.L3 + view.IpLength)]]);
        before.Slice(view.L4 + 18, 2).CopyTo(frame.AsSpan(view.L4 + 18));
        FixSum(frame, view);
        int sum = ReadUInt16BigEndian(frame.AsSpan(view.L4 + 16)) + (int)FrameSums.Transport(before, view);
        WriteUInt16BigEndian(frame.AsSpan(view.L4 + 16), (ushort)(sum + (sum >> 16)));
        return frame;
    }

    /// <summary>Returns a segment with the header or no payload, and with the sequence number of the packet that left.</summary>
    private static byte[] Replaced(ReadOnlySpan<byte> before, in FrameView view, ReadOnlySpan<byte> after, byte[] payload)
    {
        byte[] frame = WithPayload(before, view, payload);
        after.Slice(view.L4 - view.L3 + 4, 4).CopyTo(frame.AsSpan(view.L4 + 4));
        frame[view.L4 + 13] = (byte)(payload.Length > 0 ? PshFlag | PacketBuilder.Ack : PacketBuilder.Ack);
        FixSum(frame, view);
        return frame;
    }

    /// <summary>Overwrites the options of Multipath TCP and Fast Open that a node would read. Returns whether there were any.</summary>
    private static bool EraseOptions(Span<byte> frame, in FrameView view)
    {
        bool found = false;
        for (Span<byte> options = frame[(view.L4 + 20)..(view.L4 + view.TcpHeader)]; options is [not 0, _, ..];)
        {
            if (options is [not 1, < 2, ..])
                break;
            int length = options[0] == 1 ? 1 : Math.Min(options[1], options.Length);
            if (options[0] is 30 or 34 or 254)
            {
                found = true;
                options[..length].Fill(1);
            }

            options = options[length..];
        }

        return found;
    }

    /// <summary>Lowers the numbers in the expected segment of a node, which count the header.</summary>
    private void ForClient(in FiveTuple client, Span<byte> expected, ReadOnlySpan<byte> after, int l4, in FrameView view)
    {
        uint length = FiveTuple.IsIpv4(client.Source) ? 28u : 52u;
        uint came = ReadUInt32BigEndian(expected[(l4 + 8)..]), left = ReadUInt32BigEndian(after[(l4 + 8)..]);
        ProxiedConnection connection = Proxied(client);
        connection.Answer(view.TcpFlags, ReadUInt32BigEndian(expected[(l4 + 4)..]), came, NowMs);
        if ((view.TcpFlags & (SynFlag | PacketBuilder.Ack)) != PacketBuilder.Ack)
            return;
        bool counts = came - left == length;
        Check(counts || !connection.IsAcknowledged, "acknowledgements do not count the header", $"{came} became {left}");
        // before the node has answered the SYN
        if (!counts && left == came && expected[l4..(l4 + view.TcpHeader)].SequenceEqual(after[l4..(l4 + view.TcpHeader)]))
            return;
        Check(
            counts || left == came || left == (connection.Start ?? left), "acknowledgements do not count the header",
            $"{came} became {left}");
        connection.IsAcknowledged |= counts;
        WriteUInt32BigEndian(expected[(l4 + 8)..], left);
        LowerBlocks(expected, l4, view.TcpHeader, length);
    }

    private static void LowerBlocks(Span<byte> expected, int l4, int header, uint length)
    {
        int at = l4 + 20, end = Math.Min(l4 + header, expected.Length);
        for (int n = 0; n < 12 && at + 1 < end && expected[at] != 0; n++)
        {
            if (expected[at] == 5)
            {
                int last = at + expected[at + 1];
                for (int block = at + 2; last <= end && block + 4 <= last; block += 4)
                    WriteUInt32BigEndian(expected[block..], ReadUInt32BigEndian(expected[block..]) - length);
                return;
            }

            int step = expected[at] == 1 ? 1 : expected[at + 1];
            if (step == 0)
                return;
            at += step;
        }
    }

    /// <summary>
    /// Returns a segment with another payload, and with a right checksum. The checksum of its IP header stays right or wrong.
    /// </summary>
    private static byte[] WithPayload(ReadOnlySpan<byte> before, in FrameView view, byte[] payload)
    {
        byte[] frame = [.. before[..(view.L4 + view.TcpHeader)], .. payload];
        int length = frame.Length - view.L3;
        if (view.IsIpv4)
        {
            Span<byte> ip = frame.AsSpan(view.L3);
            uint sum = (uint)(ushort)~ReadUInt16BigEndian(ip[10..]) + (ushort)~ReadUInt16BigEndian(ip[2..]) + (uint)length;
            sum = (sum & 0xffff) + (sum >> 16);
            WriteUInt16BigEndian(ip[10..], (ushort)~(sum + (sum >> 16)));
            WriteUInt16BigEndian(ip[2..], (ushort)length);
        }
        else
        {
            WriteUInt16BigEndian(frame.AsSpan(view.L3 + 4), (ushort)(length - 40));
        }

        frame.AsSpan(view.L4 + 18, 2).Clear();
        FixSum(frame, view);
        return frame;
    }

    private static void FixSum(Span<byte> frame, in FrameView view)
    {
        Span<byte> field = frame[(view.L4 + 16)..];
        WriteUInt16BigEndian(field, 0);
        WriteUInt16BigEndian(field, (ushort)~FrameSums.Transport(frame, FrameView.Parse(frame)));
    }

    /// <summary>Accepts another number in the segment that an ICMP error quotes, if it differs by the header.</summary>
    /// <param name="at">The offset of the number in the quoted TCP header.</param>
    private static void AllowQuotedNumber(Span<byte> expected, ReadOnlySpan<byte> after, int at, int end, bool ipv4)
    {
        if (at + 4 > Math.Min(end, after.Length))
            return;
        uint difference = unchecked(ReadUInt32BigEndian(expected[at..]) - ReadUInt32BigEndian(after[at..])), length = ipv4 ? 28u : 52u;
        if (difference == length || difference == unchecked(0 - length))
            after.Slice(at, 4).CopyTo(expected[at..]);
    }
}
