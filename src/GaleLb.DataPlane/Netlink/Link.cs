using System.Buffers.Binary;
using System.Text;
using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Netlink;

/// <summary>The bond modes that this project distinguishes (IFLA_BOND_MODE).</summary>
public enum BondMode : byte
{
    RoundRobin = 0,
    ActiveBackup = 1,
    Xor = 2,
    Broadcast = 3,
    Lacp = 4,
    TransmitLoadBalancing = 5,
    AdaptiveLoadBalancing = 6,
}

/// <summary>A network interface.</summary>
/// <param name="Mtu">In bytes, including the IP header.</param>
/// <param name="Parent">The interface below a VLAN or macvlan. 0 if there is none, or if it is in another network namespace.</param>
/// <param name="VlanId">0 if the interface is not a VLAN.</param>
/// <param name="MergedMax">The maximum size in bytes of merged received packets (GRO), for the IP version with the larger limit. 0 if the
/// kernel does not report it.</param>
public sealed record Link(int Ifindex, string Name, MacAddress Mac, uint Mtu, bool IsUp, int Parent, ushort VlanId, uint MergedMax)
{
    public const int LoopbackIfindex = 1;

    private const int HeadSize = 16;
    private const uint FlagUp = 1;
    private const uint FlagLowerUp = 0x10000;
    private const byte FamilyOfInterfaces = 0; // AF_UNSPEC
    private const ushort Ethertype8021Ad = 0x88A8;
    private const ushort TypeNone = 0xFFFE; // ARPHRD_NONE

    /// <summary>
    /// The kernel's name for the kind of a software device, such as <c>bridge</c>, <c>veth</c> or <c>vlan</c>; empty for a NIC.
    /// </summary>
    public string Kind { get; init; } = "";

    /// <summary>False if the cable is unplugged, or no port of a bond or bridge works.</summary>
    public bool HasCarrier { get; init; }

    /// <summary>The bond, bridge or team to which this interface belongs as a port; otherwise 0.</summary>
    public int Master { get; init; }

    /// <summary>The routing table of the VRF to which this interface belongs; otherwise 0.</summary>
    public uint VrfTable { get; init; }

    /// <summary>Valid only for a bond.</summary>
    public BondMode BondMode { get; init; }

    /// <summary>The VLAN uses 802.1ad tags instead of 802.1Q.</summary>
    public bool IsServiceVlan { get; init; }

    /// <summary>
    /// The interface is a WireGuard or TUN device. Its packets begin with the IP header, and it has neither link-layer addresses nor
    /// neighbours. Other devices of the same type (IPsec) show TC the header of the outer packet.
    /// </summary>
    public bool IsHeaderless { get; init; }

    /// <summary>
    /// Parses RTM_NEWLINK and RTM_DELLINK. Returns null if the message is truncated, or if it comes from a bridge (AF_BRIDGE). Bridges
    /// report their ports in the same group, but with fewer attributes, and report a port as deleted when it only leaves the bridge.
    /// </summary>
    public static Link? Parse(ReadOnlySpan<byte> payload)
    {
        if (payload.Length < HeadSize || payload[0] != FamilyOfInterfaces)
            return null;
        int ifindex = BinaryPrimitives.ReadInt32LittleEndian(payload[4..]);
        uint flags = BinaryPrimitives.ReadUInt32LittleEndian(payload[8..]);
        string name = "";
        MacAddress mac = default;
        uint mtu = 0;
        int parent = 0, master = 0;
        bool parentIsElsewhere = false;
        uint merged = 0;
        ReadOnlySpan<byte> info = default;
        NetlinkAttributes attributes = new(payload[HeadSize..]);
        while (attributes.MoveNext())
        {
            switch (attributes.Type)
            {
                case 1 when attributes.Value.Length == 6: // IFLA_ADDRESS
                    mac = MacAddress.From(attributes.Value);
                    break;
                case 3: // IFLA_IFNAME
                    name = Encoding.UTF8.GetString(attributes.Value).TrimEnd('\0');
                    break;
                case 4 when attributes.Value.Length >= 4: // IFLA_MTU
                    mtu = BinaryPrimitives.ReadUInt32LittleEndian(attributes.Value);
                    break;
                case 5 when attributes.Value.Length >= 4: // IFLA_LINK
                    parent = BinaryPrimitives.ReadInt32LittleEndian(attributes.Value);
                    break;
                case 10 when attributes.Value.Length >= 4: // IFLA_MASTER
                    master = BinaryPrimitives.ReadInt32LittleEndian(attributes.Value);
                    break;
                case 18: // IFLA_LINKINFO
                    info = attributes.Value;
                    break;
                case 37: // IFLA_LINK_NETNSID
                    parentIsElsewhere = true;
                    break;
                case 58 or 64 when attributes.Value.Length >= 4: // IFLA_GRO_MAX_SIZE, IFLA_GRO_IPV4_MAX_SIZE
                    merged = Math.Max(merged, BinaryPrimitives.ReadUInt32LittleEndian(attributes.Value));
                    break;
                default:
                    break;
            }
        }

        Link link = new Link(ifindex, name, mac, mtu, (flags & FlagUp) != 0, 0, 0, merged)
        {
            Master = master,
            HasCarrier = (flags & FlagLowerUp) != 0,
        }
            .WithKind(info, parentIsElsewhere ? 0 : parent);
        bool hasNoHeader = BinaryPrimitives.ReadUInt16LittleEndian(payload[2..]) == TypeNone;
        return link with { IsHeaderless = hasNoHeader && link.Kind is ("wireguard" or "tun") };
    }

    private Link WithKind(ReadOnlySpan<byte> info, int parent)
    {
        string kind = "";
        ReadOnlySpan<byte> properties = default;
        NetlinkAttributes attributes = new(info);
        while (attributes.MoveNext())
        {
            if (attributes.Type == 1)
                kind = Encoding.UTF8.GetString(attributes.Value).TrimEnd('\0'); // IFLA_INFO_KIND
            if (attributes.Type == 2)
                properties = attributes.Value; // IFLA_INFO_DATA
        }

        Link link = this with { Kind = kind, Parent = kind is "vlan" or "macvlan" ? parent : 0 };
        // IFLA_INFO_SLAVE_KIND, and IFLA_VRF_PORT_TABLE in IFLA_INFO_SLAVE_DATA
        if (NetlinkAttributes.Find(info, 4).SequenceEqual("vrf\0"u8))
            link = link with { VrfTable = NetlinkAttributes.FindNumber(NetlinkAttributes.Find(info, 5), 1) ?? 0 };
        NetlinkAttributes data = new(properties);
        while (data.MoveNext())
        {
            link = (kind, data.Type) switch
            {
                ("vlan", 1) when data.Value.Length >= 2 => // IFLA_VLAN_ID
                    link with { VlanId = BinaryPrimitives.ReadUInt16LittleEndian(data.Value) },
                ("vlan", 5) when data.Value.Length >= 2 => // IFLA_VLAN_PROTOCOL
                    link with { IsServiceVlan = BinaryPrimitives.ReadUInt16BigEndian(data.Value) == Ethertype8021Ad },
                ("bond", 1) when data.Value.Length >= 1 => link with { BondMode = (BondMode)data.Value[0] }, // IFLA_BOND_MODE
                _ => link,
            };
        }

        return link;
    }
}
