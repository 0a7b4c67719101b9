using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using static System.Buffers.Binary.BinaryPrimitives;

namespace GaleLb.Bpf.Tests.Fuzz;

/// <summary>Builds expected frames independently of the packet programs, as docs/internals/packet-walk.md describes them.</summary>
internal static class ExpectedFrame
{
    private const int FrameMin = 60;

    /// <summary>Returns the IP packet and any bytes after it, with the Ethernet header and VLAN tags that a next hop needs.</summary>
    public static byte[] Via(in GaleNextHop hop, ReadOnlySpan<byte> packet, bool ipv4)
    {
        List<byte> link = [.. Mac(hop.DestinationMac), .. Mac(hop.SourceMac)];
        if (hop.VlanCount == 2)
            link.AddRange([0x88, 0xa8, 0, (byte)hop.VlanTci.Outer.Host]);
        if (hop.VlanCount > 0)
            link.AddRange([0x81, 0, 0, (byte)(hop.VlanCount == 2 ? hop.VlanTci.Inner : hop.VlanTci.Outer).Host]);
        link.AddRange(ipv4 ? [0x08, 0x00] : [0x86, 0xdd]);
        return [.. link, .. packet];
    }

    /// <summary>
    /// Returns the IP packet with its original MAC addresses, because the kernel fills in those towards the clients. VLAN tags of the
    /// nodes' side are removed.
    /// </summary>
    public static byte[] Untagged(ReadOnlySpan<byte> frame, in FrameView view) =>
        [.. frame[..12], .. view.IsIpv4 ? (ReadOnlySpan<byte>)[0x08, 0x00] : [0x86, 0xdd], .. frame[view.L3..]];

    /// <summary>
    /// Returns a reset for the sender of a segment. If <paramref name="padded"/>, it has the minimum length of a frame, but is not longer
    /// than the frame of the segment.
    /// </summary>
    public static byte[] Reset(ReadOnlySpan<byte> about, in FrameView view, bool padded)
    {
        byte[] frame = Reply(about, view, 20, PacketBuilder.Tcp);
        Span<byte> tcp = frame.AsSpan(view.L3 + view.IpHeader);
        ReadOnlySpan<byte> segment = about[view.L4..];
        WriteUInt16BigEndian(tcp, view.Tuple.DestinationPort);
        WriteUInt16BigEndian(tcp[2..], view.Tuple.SourcePort);
        if ((view.TcpFlags & PacketBuilder.Ack) != 0)
        {
            segment.Slice(8, 4).CopyTo(tcp[4..]);
            tcp[13] = 0x04;
        }
        else
        {
            // RFC 9293, 3.10.7.1: the acknowledgment number is the end of the segment.
            int sequence = view.IpLength - (view.L4 - view.L3) - view.TcpHeader + ((view.TcpFlags >> 1) & 1) + (view.TcpFlags & 1);
            WriteUInt32BigEndian(tcp[8..], unchecked(ReadUInt32BigEndian(segment[4..]) + (uint)sequence));
            tcp[13] = 0x14;
        }

        tcp[12] = 0x50;
        FrameSums.MakeRight(frame);
        int length = padded ? Math.Max(frame.Length, Math.Min(FrameMin, about.Length)) : frame.Length;
        return [.. frame, .. new byte[length - frame.Length]];
    }

    /// <summary>Returns a SYN for the sender of a segment, with the header of one that it has got before.</summary>
    public static byte[] RepeatedSyn(ReadOnlySpan<byte> about, in FrameView view, ReadOnlySpan<byte> header)
    {
        byte[] frame = Reply(about, view, header.Length, PacketBuilder.Tcp);
        Span<byte> tcp = frame.AsSpan(view.L3 + view.IpHeader);
        header.CopyTo(tcp);
        tcp[8..12].Clear(); // the acknowledgment number
        tcp[18..20].Clear(); // the urgent pointer
        FrameSums.MakeRight(frame);
        return frame;
    }

    /// <summary>Returns a SYN for a next hop, with the header of one that another node has got before.</summary>
    public static byte[] MovedSyn(in GaleNextHop hop, in FiveTuple tuple, ReadOnlySpan<byte> header)
    {
        // Only the addresses and the link header of this frame count.
        byte[] answer = PacketBuilder.Build(
            new IPEndPoint(FiveTuple.Address(tuple.Destination), 0), new IPEndPoint(FiveTuple.Address(tuple.Source), 0), PacketBuilder.Tcp);
        FrameView view = FrameView.Parse(answer);
        byte[] moved = header.ToArray();
        WriteUInt16BigEndian(moved, tuple.SourcePort);
        WriteUInt16BigEndian(moved.AsSpan(2), tuple.DestinationPort);
        return Via(hop, RepeatedSyn(answer, view, moved).AsSpan(view.L3), view.IsIpv4);
    }

    /// <summary>
    /// Returns an ICMP error for the sender of a packet. It quotes as much of the packet as fits into 576 bytes with IPv4 or 1280 bytes
    /// with IPv6.
    /// </summary>
    /// <param name="mtu">The largest size that fits, or 0 for port unreachable.</param>
    public static byte[] Error(ReadOnlySpan<byte> about, in FrameView view, uint mtu)
    {
        int quote = Math.Min(view.IpLength, (view.IsIpv4 ? 576 : 1280) - view.IpHeader - 8);
        byte[] frame = Reply(about, view, 8 + quote, view.IsIpv4 ? FrameView.Icmp : FrameView.IcmpV6);
        Span<byte> icmp = frame.AsSpan(view.L3 + view.IpHeader);
        (icmp[0], icmp[1]) = (view.IsIpv4, mtu != 0) switch
        {
            (true, true) => ((byte)3, (byte)4),
            (true, false) => ((byte)3, (byte)3),
            (false, true) => ((byte)2, (byte)0),
            (false, false) => ((byte)1, (byte)4),
        };
        WriteUInt32BigEndian(icmp[4..], mtu);
        about.Slice(view.L3, quote).CopyTo(icmp[8..]);
        FrameSums.MakeRight(frame);
        return frame;
    }

    /// <summary>
    /// Returns the answer to an echo request. The checksums are copied from <paramref name="actual"/> and have to be checked separately.
    /// </summary>
    public static byte[] Echo(ReadOnlySpan<byte> request, in FrameView view, ReadOnlySpan<byte> actual)
    {
        byte[] frame = [.. request];
        SwapMacs(frame);
        Span<byte> ip = frame.AsSpan(view.L3);
        ip[view.IsIpv4 ? 8 : 7] = 64;
        FiveTuple.Write(ip[(view.IsIpv4 ? 12 : 8)..], view.Tuple.Destination, view.IsIpv4);
        FiveTuple.Write(ip[(view.IsIpv4 ? 16 : 24)..], view.Tuple.Source, view.IsIpv4);
        frame[view.L4] = view.IsIpv4 ? (byte)0 : (byte)129;
        if (view.IsIpv4)
            Copy(actual, frame, view.L3 + 10);
        Copy(actual, frame, view.L4 + 2);
        return frame;
    }

    /// <summary>Copies two bytes if both frames contain them.</summary>
    public static void Copy(ReadOnlySpan<byte> from, Span<byte> to, int at)
    {
        if (at + 2 <= from.Length && at + 2 <= to.Length)
            from.Slice(at, 2).CopyTo(to[at..]);
    }

    private static byte[] Reply(ReadOnlySpan<byte> about, in FrameView view, int length, byte protocol)
    {
        byte[] frame = new byte[view.L3 + view.IpHeader + length];
        about[..view.L3].CopyTo(frame);
        SwapMacs(frame);
        Span<byte> ip = frame.AsSpan(view.L3);
        if (view.IsIpv4)
        {
            ip[0] = 0x45;
            WriteUInt16BigEndian(ip[2..], (ushort)(20 + length));
            (ip[6], ip[8], ip[9]) = (0x40, 64, protocol);
        }
        else
        {
            ip[0] = 0x60;
            WriteUInt16BigEndian(ip[4..], (ushort)length);
            (ip[6], ip[7]) = (protocol, 64);
        }

        FiveTuple.Write(ip[(view.IsIpv4 ? 12 : 8)..], view.Tuple.Destination, view.IsIpv4);
        FiveTuple.Write(ip[(view.IsIpv4 ? 16 : 24)..], view.Tuple.Source, view.IsIpv4);
        return frame;
    }

    private static void SwapMacs(Span<byte> frame)
    {
        Span<byte> mac = stackalloc byte[6];
        frame[..6].CopyTo(mac);
        frame[6..12].CopyTo(frame);
        mac.CopyTo(frame[6..]);
    }

    private static byte[] Mac(in MacAddress mac) => [mac.B0, mac.B1, mac.B2, mac.B3, mac.B4, mac.B5];
}
