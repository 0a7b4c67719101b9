using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tracing;

/// <summary>
/// Creates frames to run the packet programs on, or to send: Ethernet, IP, and TCP or UDP without a payload, with valid checksums.
/// </summary>
internal static class ProbeFrame
{
    public const int EthernetLength = 14;
    public const byte TcpSyn = 0x02;
    public const byte TcpReset = 0x04;
    public const byte TcpAck = 0x10;
    public const int TcpLength = 20;
    private const int UdpLength = 8;
    private const byte HopsLeft = 64;

    /// <param name="opening">For TCP: true for a SYN, false for an ACK of an open connection.</param>
    public static byte[] Build(Protocol protocol, IPEndPoint source, IPEndPoint destination, bool opening) =>
        Build(protocol, source, destination, opening ? TcpSyn : TcpAck);

    /// <param name="mss">For TCP: the value of this option; 0 for none.</param>
    public static byte[] Build(
        Protocol protocol, IPEndPoint source, IPEndPoint destination, byte tcpFlags, uint sequence = 0, ushort mss = 0,
        uint acknowledged = 0, ushort window = ushort.MaxValue)
    {
        byte[] options = mss == 0 ? [] : [2, 4, (byte)(mss >> 8), (byte)(mss & 0xFF)];
        int l4Length = protocol == Protocol.Tcp ? TcpLength + options.Length : UdpLength;
        byte[] frame = Begin((byte)protocol, source.Address, destination.Address, l4Length, mayFragment: true);
        Span<byte> l4 = frame.AsSpan(^l4Length);
        BinaryPrimitives.WriteUInt16BigEndian(l4, (ushort)source.Port);
        BinaryPrimitives.WriteUInt16BigEndian(l4[2..], (ushort)destination.Port);
        if (protocol == Protocol.Tcp)
        {
            BinaryPrimitives.WriteUInt32BigEndian(l4[4..], sequence);
            BinaryPrimitives.WriteUInt32BigEndian(l4[8..], acknowledged);
            options.CopyTo(l4[TcpLength..]);
            l4[12] = (byte)(l4Length / 4 << 4);
            l4[13] = tcpFlags;
            BinaryPrimitives.WriteUInt16BigEndian(l4[14..], window);
        }
        else
        {
            BinaryPrimitives.WriteUInt16BigEndian(l4[4..], UdpLength);
        }

        uint pseudo = Sum(source.Address.GetAddressBytes()) + Sum(destination.Address.GetAddressBytes()) + (uint)protocol + (uint)l4Length;
        ushort check = Fold(pseudo + Sum(l4));
        BinaryPrimitives.WriteUInt16BigEndian(
            l4[(protocol == Protocol.Tcp ? 16 : 6)..], check == 0 && protocol == Protocol.Udp ? ushort.MaxValue : check);
        return frame;
    }

    public static int IpLength(IPAddress address) => address.AddressFamily == AddressFamily.InterNetworkV6 ? 40 : 20;

    /// <summary>Puts a frame's packet into another one, as bpf/forwarding/encap.h does.</summary>
    /// <param name="paddedLength">The least length of the outer packet. The zeros that fill it are no part of the inner one.</param>
    public static byte[] Encapsulate(byte[] frame, IPAddress source, IPAddress destination, int paddedLength)
    {
        const byte InnerIPv4 = 4, InnerIPv6 = 41;
        ReadOnlySpan<byte> inner = frame.AsSpan(EthernetLength);
        int length = Math.Max(inner.Length, paddedLength - IpLength(source));
        byte[] outer = Begin(inner[0] >> 4 == 6 ? InnerIPv6 : InnerIPv4, source, destination, length, mayFragment: false);
        inner.CopyTo(outer.AsSpan(^length));
        return outer;
    }

    private static byte[] Begin(byte protocol, IPAddress source, IPAddress destination, int l4Length, bool mayFragment)
    {
        bool v6 = source.AddressFamily == AddressFamily.InterNetworkV6;
        byte[] frame = new byte[EthernetLength + IpLength(source) + l4Length];
        BinaryPrimitives.WriteUInt16BigEndian(frame.AsSpan(12), (ushort)(v6 ? 0x86DD : 0x0800));
        if (v6)
            WriteIPv6(frame.AsSpan(EthernetLength), protocol, source, destination, l4Length);
        else
            WriteIPv4(frame.AsSpan(EthernetLength), protocol, source, destination, l4Length, mayFragment);
        return frame;
    }

    private static void WriteIPv4(Span<byte> ip, byte protocol, IPAddress source, IPAddress destination, int l4Length, bool mayFragment)
    {
        ip[0] = 0x45;
        ip[6] = (byte)(mayFragment ? 0 : 0x40);
        BinaryPrimitives.WriteUInt16BigEndian(ip[2..], (ushort)(20 + l4Length));
        ip[8] = HopsLeft;
        ip[9] = protocol;
        source.TryWriteBytes(ip[12..], out _);
        destination.TryWriteBytes(ip[16..], out _);
        BinaryPrimitives.WriteUInt16BigEndian(ip[10..], Fold(Sum(ip[..20])));
    }

    private static void WriteIPv6(Span<byte> ip, byte protocol, IPAddress source, IPAddress destination, int l4Length)
    {
        ip[0] = 0x60;
        BinaryPrimitives.WriteUInt16BigEndian(ip[4..], (ushort)l4Length);
        ip[6] = protocol;
        ip[7] = HopsLeft;
        source.TryWriteBytes(ip[8..], out _);
        destination.TryWriteBytes(ip[24..], out _);
    }

    private static uint Sum(ReadOnlySpan<byte> bytes)
    {
        uint sum = 0;
        for (int i = 0; i < bytes.Length; i += 2)
            sum += BinaryPrimitives.ReadUInt16BigEndian(bytes[i..]);
        return sum;
    }

    private static ushort Fold(uint sum)
    {
        while (sum >> 16 != 0)
            sum = (sum & 0xFFFF) + (sum >> 16);
        return (ushort)~sum;
    }
}
