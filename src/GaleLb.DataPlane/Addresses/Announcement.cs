using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Addresses;

/// <summary>Builds and reads the frames of ARP and neighbour discovery that say who has an address. Pure.</summary>
internal static class Announcement
{
    public const ushort ArpType = 0x0806, IPv6Type = 0x86DD;
    public const byte Icmpv6 = 58, AdvertisementType = 136;

    private const int EthernetSize = 14, ArpSize = 28, IPv6Size = 40, TargetEnd = 24, MessageSize = 32;
    private const byte SolicitationType = 135;

    /// <summary>Ethernet, IPv4, and the lengths of both addresses.</summary>
    private static ReadOnlySpan<byte> ArpHead => [0, 1, 8, 0, 6, 4];

    /// <summary>
    /// Tells all neighbours where an address is now: a gratuitous ARP request (RFC 5227, section 3), or an unsolicited neighbour
    /// advertisement with the override flag (RFC 4861, section 7.2.6).
    /// </summary>
    public static byte[] Frame(IPAddress address, MacAddress mac) =>
        address.AddressFamily == AddressFamily.InterNetwork
            ? Arp(address.GetAddressBytes(), address.GetAddressBytes(), mac.ToBytes())
            : Neighbour(
                AdvertisementType, address.GetAddressBytes(), address.GetAddressBytes(), IPAddress.Parse("ff02::1").GetAddressBytes(),
                mac.ToBytes());

    /// <summary>Asks who has an address: an ARP request, or a neighbour solicitation (RFC 4861, section 7.2.2).</summary>
    /// <param name="from">The sender. With 0.0.0.0 the request is an ARP probe (RFC 5227, section 2.1.1), which changes no cache.</param>
    public static byte[] Question(IPAddress address, IPAddress from, MacAddress mac)
    {
        byte[] target = address.GetAddressBytes();
        if (address.AddressFamily == AddressFamily.InterNetwork)
            return Arp(target, from.GetAddressBytes(), mac.ToBytes());
        return Neighbour(SolicitationType, target, from.GetAddressBytes(), SolicitedGroup(address).GetAddressBytes(), mac.ToBytes());
    }

    /// <summary>Asks only the machine that is known to have an address (RFC 1122, section 2.3.2.1, and RFC 4861, section 7.3.1).</summary>
    /// <param name="size">The least size of the frame without its Ethernet header. Receivers ignore the zeros after the packet.</param>
    public static byte[] Poll(IPAddress address, MacAddress at, IPAddress from, MacAddress mac, int size)
    {
        byte[] target = address.GetAddressBytes();
        byte[] frame = address.AddressFamily == AddressFamily.InterNetwork
            ? Arp(target, from.GetAddressBytes(), mac.ToBytes())
            : Neighbour(SolicitationType, target, from.GetAddressBytes(), target, mac.ToBytes());
        at.ToBytes().CopyTo(frame, 0);
        Array.Resize(ref frame, Math.Max(frame.Length, EthernetSize + size));
        return frame;
    }

    /// <summary>Returns the multicast group to which solicitations for an IPv6 address go (RFC 4291, section 2.7.1).</summary>
    public static IPAddress SolicitedGroup(IPAddress address) =>
        new([.. IPAddress.Parse("ff02::1:ff00:0").GetAddressBytes()[..13], .. address.GetAddressBytes()[13..]]);

    /// <summary>Returns the sender of an ARP packet or the target of a neighbour advertisement; null for other frames.</summary>
    public static (IPAddress Address, MacAddress By)? ReadClaim(ReadOnlySpan<byte> frame)
    {
        if (frame.Length < EthernetSize + ArpSize)
            return null;
        ReadOnlySpan<byte> packet = frame[EthernetSize..];
        return BinaryPrimitives.ReadUInt16BigEndian(frame[12..]) switch
        {
            ArpType when packet.StartsWith(ArpHead) => (new IPAddress(packet[14..18]), MacAddress.From(packet[8..14])),
            IPv6Type when IsAdvertisement(packet) => (new IPAddress(packet.Slice(IPv6Size + 8, 16)), MacAddress.From(frame[6..12])),
            _ => null,
        };
    }

    /// <summary>Returns the address to which a frame of <see cref="ReadClaim"/> was sent. Both protocols have it at one offset.</summary>
    public static IPAddress ReadReceiver(ReadOnlySpan<byte> claim) =>
        new(claim.Slice(EthernetSize + 24, BinaryPrimitives.ReadUInt16BigEndian(claim[12..]) == ArpType ? 4 : 16));

    private static bool IsAdvertisement(ReadOnlySpan<byte> packet)
    {
        if (packet.Length < IPv6Size + TargetEnd)
            return false;
        byte nextHeader = packet[6], hopLimit = packet[7], icmpType = packet[IPv6Size];
        return nextHeader == Icmpv6 && hopLimit == byte.MaxValue && icmpType == AdvertisementType;
    }

    private static byte[] Arp(ReadOnlySpan<byte> target, ReadOnlySpan<byte> from, ReadOnlySpan<byte> mac)
    {
        byte[] frame = new byte[EthernetSize + ArpSize];
        WriteEthernet(frame, [0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF], mac, ArpType);
        Span<byte> arp = frame.AsSpan(EthernetSize);
        ArpHead.CopyTo(arp);
        arp[7] = 1; // request
        mac.CopyTo(arp[8..]);
        from.CopyTo(arp[14..]);
        target.CopyTo(arp[24..]); // its MAC address stays zero
        return frame;
    }

    private static byte[] Neighbour(
        byte type, ReadOnlySpan<byte> target, ReadOnlySpan<byte> from, ReadOnlySpan<byte> group, ReadOnlySpan<byte> mac)
    {
        byte[] frame = new byte[EthernetSize + IPv6Size + MessageSize];
        WriteEthernet(frame, [0x33, 0x33, .. group[12..]], mac, IPv6Type);
        Span<byte> ip = frame.AsSpan(EthernetSize);
        ip[0] = 0x60;
        BinaryPrimitives.WriteUInt16BigEndian(ip[4..], MessageSize);
        ip[6] = Icmpv6;
        ip[7] = 255; // receivers drop others, since those may have passed a router
        from.CopyTo(ip[8..]);
        group.CopyTo(ip[24..]);
        Span<byte> message = ip[IPv6Size..];
        message[0] = type;
        message[4] = type == AdvertisementType ? (byte)0x20 : (byte)0; // override
        target.CopyTo(message[8..]);
        message[24] = type == AdvertisementType ? (byte)2 : (byte)1; // option: the link-layer address of the target, or of the source
        message[25] = 1; // in units of 8 bytes
        mac.CopyTo(message[26..]);
        BinaryPrimitives.WriteUInt16BigEndian(message[2..], Checksum(ip[8..IPv6Size], message));
        return frame;
    }

    private static void WriteEthernet(Span<byte> frame, ReadOnlySpan<byte> to, ReadOnlySpan<byte> from, ushort ethertype)
    {
        to.CopyTo(frame);
        from.CopyTo(frame[6..]);
        BinaryPrimitives.WriteUInt16BigEndian(frame[12..], ethertype);
    }

    /// <summary>Over both addresses, length and protocol, and the message, whose own checksum is still zero.</summary>
    private static ushort Checksum(ReadOnlySpan<byte> addresses, ReadOnlySpan<byte> message)
    {
        uint sum = (uint)message.Length + Icmpv6;
        for (int i = 0; i < addresses.Length; i += 2)
            sum += BinaryPrimitives.ReadUInt16BigEndian(addresses[i..]);
        for (int i = 0; i < message.Length; i += 2)
            sum += BinaryPrimitives.ReadUInt16BigEndian(message[i..]);
        while (sum > 0xFFFF)
            sum = (sum & 0xFFFF) + (sum >> 16);
        return (ushort)~sum;
    }
}
