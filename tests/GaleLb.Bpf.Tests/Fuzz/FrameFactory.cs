using System.Net;
using GaleLb.Bpf.Tests.Support;
using static System.Buffers.Binary.BinaryPrimitives;

namespace GaleLb.Bpf.Tests.Fuzz;

/// <summary>Creates random, well-formed frames, which can then be mutated.</summary>
internal sealed class FrameFactory(Random random)
{
    private const int Ethernet = 14;
    private const int PayloadMax = 400;
    private const int FrameMax = 1514;

    /// <summary>Returns a random client address. There are so many that repetitions within a session are unlikely.</summary>
    public UInt128 Client(bool ipv4) => ipv4
        ? FiveTuple.Number(new IPAddress([198, 18, (byte)random.Next(256), (byte)random.Next(1, 255)]))
        : FiveTuple.Number(IPAddress.Parse($"2001:db8:c::{random.Next(1, 0xffff):x}:{random.Next(1, 0xffff):x}"));

    public FiveTuple NewTuple(bool ipv4, byte protocol, ushort port) => new(
        Client(ipv4), (ushort)random.Next(1024, 65_536), FuzzWorld.Vips[ipv4 ? 0 : 1], port, protocol);

    /// <summary>Creates a segment or datagram with a payload that fits the MTU of every next hop.</summary>
    public byte[] Transport(in FiveTuple tuple, byte flags = PacketBuilder.Ack) => Transport(tuple, flags, random.Next(PayloadMax));

    public static byte[] WithTtl(byte[] frame, byte ttl)
    {
        FrameView view = FrameView.Parse(frame);
        frame[view.L3 + (view.IsIpv4 ? 8 : 7)] = ttl;
        FrameSums.MakeRight(frame);
        return frame;
    }

    /// <summary>Creates a segment with the TCP options of a SYN.</summary>
    public byte[] Opening(in FiveTuple tuple, byte flags)
    {
        byte[] frame = Transport(tuple, flags, 0);
        if (tuple.Protocol != PacketBuilder.Tcp)
            return frame;
        byte[] options = random.Next(3) switch
        {
            0 => [2, 4, (byte)random.Next(1, 40), (byte)random.Next(256)],
            1 => [1, 2, 4, (byte)random.Next(1, 40), (byte)random.Next(256), 1, 3, 3, 7, 0, 0, 0],
            _ => [],
        };
        byte[] with = [.. frame, .. options];
        FrameView view = FrameView.Parse(with);
        with[view.L4 + 12] = (byte)((5 + (options.Length / 4)) << 4);
        SetIpLength(with, view, view.IpLength + options.Length);
        FrameSums.MakeRight(with);
        return with;
    }

    /// <summary>Creates a segment with given numbers. Some have an option of Multipath TCP.</summary>
    public byte[] Segment(in FiveTuple tuple, byte flags, uint sequence, uint acknowledged, bool hasData)
    {
        byte[] options = random.Next(4) == 0 ? [1, 1, 30, 6, 1, 1, 0, 0] : [];
        byte[] frame = Transport(tuple, flags, options.Length + (hasData ? random.Next(24, PayloadMax) : 0));
        Span<byte> tcp = frame.AsSpan(FrameView.Parse(frame).L4);
        WriteUInt32BigEndian(tcp[4..], sequence);
        WriteUInt32BigEndian(tcp[8..], acknowledged);
        tcp[12] = (byte)((5 + (options.Length / 4)) << 4);
        options.CopyTo(tcp[20..]);
        FrameSums.MakeRight(frame);
        return frame;
    }

    /// <summary>Creates a datagram in two fragments.</summary>
    public (byte[] First, byte[] Later) Fragments(in FiveTuple tuple) => Fragments(Transport(tuple, 0, random.Next(24, PayloadMax)), 8);

    /// <param name="least">The shortest payload of the first fragment, a multiple of 8.</param>
    public (byte[] First, byte[] Later) Fragments(byte[] whole, int least)
    {
        FrameView view = FrameView.Parse(whole);
        int cut = 8 * random.Next(least / 8, (whole.Length - view.L4) / 8);
        uint id = (uint)random.Next();
        return (Fragment(whole, view, view.L4, cut, id, more: true), Fragment(
            whole, view, view.L4 + cut, whole.Length - view.L4 - cut, id, more: false));
    }

    /// <summary>
    /// Creates the ICMP error of a router or receiver about an earlier frame. It quotes the whole packet or only its beginning.
    /// </summary>
    public byte[] Error(ReadOnlySpan<byte> about, UInt128 from)
    {
        if (!FrameView.TryParse(about, out FrameView view))
            return [.. about];
        bool ipv4 = view.IsIpv4;
        int quoteMin = view.L4 + 8 - view.L3;
        ReadOnlySpan<byte> whole = about[view.L3..view.End(about.Length)];
        int quoteLength = random.Next(2) == 0 ? quoteMin : random.Next(quoteMin, Math.Max(quoteMin + 1, Math.Min(whole.Length, 500)));
        ReadOnlySpan<byte> quote = whole[..Math.Min(quoteLength, whole.Length)];
        byte[] frame = new byte[Ethernet + view.IpHeader + 8 + quote.Length];
        about[..12].CopyTo(frame);
        WriteUInt16BigEndian(frame.AsSpan(12), ipv4 ? (ushort)0x0800 : (ushort)0x86dd);
        Span<byte> icmp = frame.AsSpan(Ethernet + view.IpHeader);
        (icmp[0], icmp[1]) = ipv4
            ? ((byte)random.GetItems<int>([3, 3, 11, 12], 1)[0], (byte)random.Next(5))
            : ((byte)random.Next(1, 5), (byte)random.Next(5));
        WriteUInt32BigEndian(icmp[4..], 1280);
        quote.CopyTo(icmp[8..]);
        WriteIp(frame, ipv4, from, view.Tuple.Source, ipv4 ? FrameView.Icmp : FrameView.IcmpV6);
        FrameSums.MakeRight(frame);
        return frame;
    }

    /// <summary>Creates the error with which the receiver of a frame says that nobody listens at its port.</summary>
    public byte[] PortUnreachable(ReadOnlySpan<byte> about)
    {
        FrameView.TryParse(about, out FrameView view).Should().BeTrue();
        byte[] frame = Error(about, view.Tuple.Destination);
        int icmp = Ethernet + view.IpHeader;
        (frame[icmp], frame[icmp + 1]) = view.IsIpv4 ? ((byte)3, (byte)3) : ((byte)1, (byte)4);
        FrameSums.MakeRight(frame);
        return frame;
    }

    public byte[] Echo(bool ipv4, UInt128 destination)
    {
        byte[] frame = new byte[Ethernet + (ipv4 ? 20 : 40) + 8 + random.Next(PayloadMax)];
        random.NextBytes(frame);
        WriteLink(frame, ipv4);
        int at = Ethernet + (ipv4 ? 20 : 40);
        (frame[at], frame[at + 1]) = (ipv4 ? (byte)8 : (byte)128, 0);
        WriteIp(frame, ipv4, Client(ipv4), destination, ipv4 ? FrameView.Icmp : FrameView.IcmpV6);
        FrameSums.MakeRight(frame);
        return frame;
    }

    /// <summary>Creates a frame from or to an address that the session uses. Some frames are too big for a next hop.</summary>
    public byte[] Any()
    {
        bool ipv4 = random.Next(2) == 0;
        UInt128 vip = FuzzWorld.Vips[ipv4 ? 0 : 1];
        if (random.Next(8) == 0)
            return Echo(ipv4, random.Next(4) == 0 ? FuzzWorld.Sources[ipv4 ? 0 : 1] : vip);
        ushort port = random.Next(12) == 0 ? (ushort)random.Next(65_536) : random.GetItems(FuzzWorld.Ports, 1)[0];
        FiveTuple tuple = NewTuple(ipv4, random.Next(2) == 0 ? PacketBuilder.Tcp : PacketBuilder.Udp, port);
        if (random.Next(10) == 0)
            tuple = tuple with { Destination = Client(ipv4) };
        byte flags = random.Next(3) == 0 ? (byte)random.Next(256) : PacketBuilder.Syn;
        byte[] frame = random.Next(6) == 0
            ? Transport(tuple, flags, random.Next(FrameMax))
            : random.Next(3) == 0
            ? Opening(tuple, flags)
            : Transport(tuple, flags);
        return random.Next(8) == 0 ? Error(Transport(tuple.Turned), Client(ipv4)) : frame;
    }

    private byte[] Transport(in FiveTuple tuple, byte flags, int payloadLength)
    {
        byte[] payload = new byte[payloadLength];
        random.NextBytes(payload);
        byte[] frame = PacketBuilder.Build(
            new IPEndPoint(FiveTuple.Address(tuple.Source), tuple.SourcePort),
            new IPEndPoint(FiveTuple.Address(tuple.Destination), tuple.DestinationPort),
            tuple.Protocol, flags, payload, (byte)random.Next(2, 256), (uint)random.Next());
        if (FiveTuple.IsIpv4(tuple.Source) && random.Next(2) == 0)
        {
            frame[Ethernet + 6] = 0x40;
            FrameSums.MakeRight(frame);
        }

        if (tuple.Protocol == PacketBuilder.Udp && random.Next(4) == 0)
            frame.AsSpan(Ethernet + (FiveTuple.IsIpv4(tuple.Source) ? 20 : 40) + 6, 2).Clear();
        return frame;
    }

    private static byte[] Fragment(byte[] whole, in FrameView view, int from, int length, uint id, bool more)
    {
        ushort offset = (ushort)(from - view.L4);
        byte[] header = [];
        if (!view.IsIpv4)
        {
            header = [view.Protocol, 0, 0, 0, 0, 0, 0, 0];
            WriteUInt16BigEndian(header.AsSpan(2), (ushort)(offset | (more ? 1 : 0)));
            WriteUInt32BigEndian(header.AsSpan(4), id);
        }

        byte[] frame = [.. whole.AsSpan(0, view.L4), .. header, .. whole.AsSpan(from, length)];
        SetIpLength(frame, view, frame.Length - view.L3);
        if (view.IsIpv4)
        {
            WriteUInt16BigEndian(frame.AsSpan(view.L3 + 4), (ushort)id);
            WriteUInt16BigEndian(frame.AsSpan(view.L3 + 6), (ushort)((offset / 8) | (more ? 0x2000 : 0)));
            FrameSums.MakeRight(frame);
        }
        else
        {
            frame[view.L3 + 6] = 44;
        }

        return frame;
    }

    private static void SetIpLength(Span<byte> frame, in FrameView view, int length) => WriteUInt16BigEndian(
        frame[(view.L3 + (view.IsIpv4 ? 2 : 4))..], (ushort)(view.IsIpv4 ? length : length - 40));

    private static void WriteLink(Span<byte> frame, bool ipv4)
    {
        Convert.FromHexString("0200000000f10200000000c1").CopyTo(frame);
        WriteUInt16BigEndian(frame[12..], ipv4 ? (ushort)0x0800 : (ushort)0x86dd);
    }

    private void WriteIp(Span<byte> frame, bool ipv4, UInt128 source, UInt128 destination, byte protocol)
    {
        Span<byte> ip = frame[Ethernet..];
        ip[..(ipv4 ? 20 : 40)].Clear();
        if (ipv4)
        {
            ip[0] = 0x45;
            WriteUInt16BigEndian(ip[2..], (ushort)ip.Length);
            (ip[8], ip[9]) = ((byte)random.Next(2, 256), protocol);
        }
        else
        {
            ip[0] = 0x60;
            WriteUInt16BigEndian(ip[4..], (ushort)(ip.Length - 40));
            (ip[6], ip[7]) = (protocol, (byte)random.Next(2, 256));
        }

        FiveTuple.Write(ip[(ipv4 ? 12 : 8)..], source, ipv4);
        FiveTuple.Write(ip[(ipv4 ? 16 : 24)..], destination, ipv4);
    }
}
