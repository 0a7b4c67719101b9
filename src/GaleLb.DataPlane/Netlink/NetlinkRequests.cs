using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace GaleLb.DataPlane.Netlink;

/// <summary>Builds requests for the kernel. Pure; the socket sets the sequence number.</summary>
public static class NetlinkRequests
{
    /// <summary>Parents of the filters of a clsact qdisc (linux/pkt_sched.h).</summary>
    public const uint ClsactIngress = 0xFFFFFFF2;

    /// <inheritdoc cref="ClsactIngress"/>
    public const uint ClsactEgress = 0xFFFFFFF3;

    internal const byte FamilyIPv4 = 2;
    internal const byte FamilyIPv6 = 10;

    private const ushort Request = 1;
    private const ushort Acknowledge = 4;
    private const ushort Dump = 0x300;
    private const ushort Create = 0x400;
    private const byte WithoutDuplicateDetection = 0x02; // IFA_F_NODAD

    public static byte[] DumpLinks() => Message(NetlinkType.GetLink, Request | Dump, new byte[16]);

    public static byte[] GetLink(int ifindex)
    {
        byte[] payload = new byte[16]; // struct ifinfomsg
        BinaryPrimitives.WriteInt32LittleEndian(payload.AsSpan(4), ifindex);
        return Message(NetlinkType.GetLink, Request, payload);
    }

    public static byte[] DumpAddresses() => Message(NetlinkType.GetAddress, Request | Dump, new byte[8]);

    public static byte[] DumpNeighbours() => Message(NetlinkType.GetNeighbour, Request | Dump, new byte[12]);

    public static byte[] DumpRoutes(bool isIPv6) =>
        Message(NetlinkType.GetRoute, Request | Dump, [isIPv6 ? FamilyIPv6 : FamilyIPv4, .. new byte[11]]); // struct rtmsg

    public static byte[] DumpRules() => Message(NetlinkType.GetRule, Request | Dump, new byte[12]); // struct fib_rule_hdr

    public static byte[] DumpNextHops() => Message(NetlinkType.GetNextHop, Request | Dump, new byte[8]); // struct nhmsg

    public static byte[] DumpQdiscs() => Message(NetlinkType.GetQdisc, Request | Dump, new byte[20]); // struct tcmsg

    public static byte[] DumpFilters(int ifindex, uint parent)
    {
        // struct tcmsg: family, pads, ifindex, handle, parent, info.
        byte[] payload = new byte[20];
        BinaryPrimitives.WriteInt32LittleEndian(payload.AsSpan(4), ifindex);
        BinaryPrimitives.WriteUInt32LittleEndian(payload.AsSpan(12), parent);
        return Message(NetlinkType.GetFilter, Request | Dump, payload);
    }

    /// <summary>Requests the number of a generic netlink family (linux/genetlink.h).</summary>
    public static byte[] GetFamily(string name)
    {
        byte[] text = [.. Encoding.ASCII.GetBytes(name), 0];
        return GenericMessage((NetlinkType)16, command: 3, attribute: 2, text); // GENL_ID_CTRL, CTRL_CMD_GETFAMILY, CTRL_ATTR_FAMILY_NAME
    }

    /// <summary>Requests the properties of an interface from the family "netdev" (linux/netdev.h).</summary>
    public static byte[] GetNetworkDevice(NetlinkType family, int ifindex)
    {
        byte[] number = new byte[4];
        BinaryPrimitives.WriteInt32LittleEndian(number, ifindex);
        return GenericMessage(family, command: 1, attribute: 1, number); // NETDEV_CMD_DEV_GET, NETDEV_A_DEV_IFINDEX
    }

    /// <summary>Requests the route of a packet from this machine to an address.</summary>
    /// <param name="ifindex">The interface through which the packet is to leave; 0 for any.</param>
    public static byte[] GetRoute(IPAddress destination, int ifindex = 0, IPAddress? source = null)
    {
        byte[] address = destination.GetAddressBytes();
        byte bits = (byte)(address.Length * 8);
        return Message(NetlinkType.GetRoute, Request, [
            Family(destination), bits, source is null ? (byte)0 : bits, .. new byte[9], // struct rtmsg
            .. Attribute(1, address), // RTA_DST
            .. source is null ? [] : Attribute(2, source.GetAddressBytes()), // RTA_SRC
            .. ifindex == 0 ? [] : Attribute(4, BitConverter.GetBytes(ifindex)), // RTA_OIF
        ]);
    }

    public static byte[] GetNeighbour(NeighbourKey key) => Message(NetlinkType.GetNeighbour, Request, NeighbourPayload(key, flags: 0));

    /// <summary>
    /// Makes the kernel use a neighbour entry as if it sent a packet (NTF_USE). It resolves an unknown or failed entry and probes a stale
    /// one.
    /// </summary>
    public static byte[] UseNeighbour(NeighbourKey key)
    {
        const byte Use = 1;
        return Message(NetlinkType.NewNeighbour, Request | Acknowledge | Create, NeighbourPayload(key, Use));
    }

    public static byte[] DeleteNeighbour(NeighbourKey key) =>
        Message(NetlinkType.DeleteNeighbour, Request | Acknowledge, NeighbourPayload(key, flags: 0));

    /// <summary>Makes the kernel probe a valid neighbour entry at once. Packets go on using the entry meanwhile.</summary>
    public static byte[] ProbeNeighbour(NeighbourKey key) =>
        Message(NetlinkType.NewNeighbour, Request | Acknowledge, NeighbourPayload(key, flags: 0, NeighbourState.Probe));

    /// <summary>
    /// Adds an address to an interface, or gives it a new lifetime. It is no part of a subnet. The kernel does not choose an IPv6 address
    /// as a source that is deprecated (RFC 6724, rule 3), so this one is.
    /// </summary>
    /// <param name="isHostOnly">
    /// The kernel does not choose an IPv4 address as a source either, because it has the scope of the host.
    /// </param>
    /// <param name="hasPrefixRoute">The kernel also adds a route to an IPv6 address to its main table.</param>
    public static byte[] PutAddress(int ifindex, IPAddress address, TimeSpan lifetime, bool isHostOnly = false, bool hasPrefixRoute = false)
    {
        const byte ScopeHost = 254;
        const int Replace = 0x100;
        const uint WithoutPrefixRoute = 0x200;
        bool isV4 = address.AddressFamily == AddressFamily.InterNetwork;
        uint seconds = (uint)lifetime.TotalSeconds;
        byte[] flags = new byte[4];
        if (!isV4)
            BinaryPrimitives.WriteUInt32LittleEndian(flags, WithoutDuplicateDetection | (hasPrefixRoute ? 0 : WithoutPrefixRoute));
        byte[] payload = AddressPayload(ifindex, address);
        if (isHostOnly && isV4)
            payload[3] = ScopeHost;
        return Message(
            NetlinkType.NewAddress, Request | Acknowledge | Create | Replace,
            [.. payload, .. Lifetimes(preferred: isV4 ? seconds : 0, seconds), .. Attribute(8, flags)]); // IFA_FLAGS
    }

    public static byte[] RemoveAddress(int ifindex, IPAddress address) =>
        Message(NetlinkType.DeleteAddress, Request | Acknowledge, AddressPayload(ifindex, address));

    /// <summary>Adds a route to one address on the link of an interface. It fails if there is another route to that address.</summary>
    public static byte[] AddHostRoute(int ifindex, IPAddress address)
    {
        const int Exclusive = 0x200;
        return Message(NetlinkType.NewRoute, Request | Acknowledge | Create | Exclusive, HostRoutePayload(ifindex, address));
    }

    public static byte[] RemoveHostRoute(int ifindex, IPAddress address) =>
        Message(NetlinkType.DeleteRoute, Request | Acknowledge, HostRoutePayload(ifindex, address));

    /// <summary>Removes the route that the kernel has added with an IPv6 address.</summary>
    public static byte[] RemovePrefixRoute(int ifindex, IPAddress address) =>
        Message(NetlinkType.DeleteRoute, Request | Acknowledge, HostRoutePayload(ifindex, address, RouteEntry.KernelProtocol));

    /// <summary>struct rtmsg, RTA_DST and RTA_OIF.</summary>
    private static byte[] HostRoutePayload(int ifindex, IPAddress address, byte protocol = RouteEntry.StaticProtocol)
    {
        const byte MainTable = 254, ScopeLink = 253;
        byte[] bytes = address.GetAddressBytes();
        return
        [
            Family(address), (byte)(bytes.Length * 8), 0, 0, MainTable, protocol, ScopeLink, (byte)RouteType.Unicast, 0, 0, 0, 0,
            .. Attribute(1, bytes), .. Attribute(4, BitConverter.GetBytes(ifindex)),
        ];
    }

    /// <summary>struct ifaddrmsg, IFA_ADDRESS and IFA_LOCAL.</summary>
    private static byte[] AddressPayload(int ifindex, IPAddress address)
    {
        byte[] bytes = address.GetAddressBytes();
        byte[] payload = new byte[8];
        payload[0] = Family(address);
        payload[1] = (byte)(bytes.Length * 8);
        BinaryPrimitives.WriteInt32LittleEndian(payload.AsSpan(4), ifindex);
        return [.. payload, .. Attribute(1, bytes), .. Attribute(2, bytes)];
    }

    /// <summary>IFA_CACHEINFO: lifetimes in seconds, and two times that the kernel sets.</summary>
    private static byte[] Lifetimes(uint preferred, uint valid)
    {
        byte[] times = new byte[16];
        BinaryPrimitives.WriteUInt32LittleEndian(times, preferred);
        BinaryPrimitives.WriteUInt32LittleEndian(times.AsSpan(4), valid);
        return Attribute(6, times);
    }

    /// <summary>Requests the established TCP connections of an IP version (linux/inet_diag.h).</summary>
    /// <param name="port">Only connections to this local port; 0 for all.</param>
    /// <param name="remotePort">Only connections to this port of their peer; 0 for all.</param>
    /// <param name="extensions">One bit for each attribute that the answers are to have.</param>
    public static byte[] DumpEstablished(bool isIPv6, ushort port, ushort remotePort = 0, byte extensions = 0) =>
        DumpTcp(isIPv6, state: 1, port, remotePort, extensions); // TCP_ESTABLISHED

    public static byte[] DumpListeners(bool isIPv6, ushort port) => DumpTcp(isIPv6, state: 10, port, remotePort: 0); // TCP_LISTEN

    private static byte[] DumpTcp(bool isIPv6, int state, ushort port, ushort remotePort, byte extensions = 0)
    {
        const byte Tcp = 6;

        // struct inet_diag_req_v2: family, protocol, extensions, padding, states, then the id of a socket, which begins with its port.
        byte[] payload = new byte[56];
        payload[0] = isIPv6 ? FamilyIPv6 : FamilyIPv4;
        payload[1] = Tcp;
        payload[2] = extensions;
        BinaryPrimitives.WriteUInt32LittleEndian(payload.AsSpan(4), 1u << state);
        BinaryPrimitives.WriteUInt16BigEndian(payload.AsSpan(8), port);
        BinaryPrimitives.WriteUInt16BigEndian(payload.AsSpan(10), remotePort);
        return Message((NetlinkType)20, Request | Dump, payload); // SOCK_DIAG_BY_FAMILY
    }

    /// <summary>struct ndmsg, and NDA_DST.</summary>
    private static byte[] NeighbourPayload(NeighbourKey key, byte flags, NeighbourState state = NeighbourState.None) =>
    [
        Family(key.Address), 0, 0, 0, .. BitConverter.GetBytes(key.Ifindex), .. BitConverter.GetBytes((ushort)state), flags, 0,
        .. Attribute(1, key.Address.GetAddressBytes()),
    ];

    private static byte[] GenericMessage(NetlinkType family, byte command, ushort attribute, byte[] value)
    {
        byte[] payload = new byte[4 + ((4 + value.Length + 3) & ~3)];
        payload[0] = command;
        payload[1] = 1; // version
        WriteAttribute(payload.AsSpan(4), attribute, value);
        return Message(family, Request, payload);
    }

    private static byte[] Message(NetlinkType type, int flags, ReadOnlySpan<byte> payload)
    {
        byte[] message = new byte[NetlinkMessage.HeaderSize + payload.Length];
        BinaryPrimitives.WriteInt32LittleEndian(message, message.Length);
        BinaryPrimitives.WriteUInt16LittleEndian(message.AsSpan(4), (ushort)type);
        BinaryPrimitives.WriteUInt16LittleEndian(message.AsSpan(6), (ushort)flags);
        payload.CopyTo(message.AsSpan(NetlinkMessage.HeaderSize));
        return message;
    }

    private static void WriteAttribute(Span<byte> at, ushort type, ReadOnlySpan<byte> value)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(at, (ushort)(4 + value.Length));
        BinaryPrimitives.WriteUInt16LittleEndian(at[2..], type);
        value.CopyTo(at[4..]);
    }

    private static byte[] Attribute(ushort type, ReadOnlySpan<byte> value)
    {
        byte[] attribute = new byte[4 + value.Length];
        WriteAttribute(attribute, type, value);
        return attribute;
    }

    private static byte Family(IPAddress address) => address.AddressFamily == AddressFamily.InterNetwork ? FamilyIPv4 : FamilyIPv6;
}
