using System.Buffers.Binary;
using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Netlink;

/// <summary>NUD_* states (linux/neighbour.h).</summary>
[Flags]
public enum NeighbourState : ushort
{
    None = 0,
    Incomplete = 0x01,
    Reachable = 0x02,
    Stale = 0x04,
    Delay = 0x08,
    Probe = 0x10,
    Failed = 0x20,
    NoArp = 0x40,
    Permanent = 0x80,
}

/// <summary>Identifies a neighbour entry.</summary>
public readonly record struct NeighbourKey(int Ifindex, IPAddress Address);

/// <summary>An entry of the kernel's neighbour table.</summary>
public sealed record Neighbour(NeighbourKey Key, MacAddress? Mac, NeighbourState State)
{
    private const int HeadSize = 12;
    private const NeighbourState Usable =
        NeighbourState.Reachable | NeighbourState.Stale | NeighbourState.Delay | NeighbourState.Probe | NeighbourState.NoArp
            | NeighbourState.Permanent;

    /// <summary>Packets can be sent to the Ethernet address (NUD_VALID).</summary>
    public bool IsUsable => Mac is not null && (State & Usable) != NeighbourState.None;

    /// <summary>The kernel confirms the entry only when it sends a packet itself.</summary>
    public bool IsStale => State is NeighbourState.Stale;

    /// <summary>The kernel never asks for the address, because it was configured or the link needs none.</summary>
    public bool IsFixed => State is NeighbourState.NoArp or NeighbourState.Permanent;

    /// <summary>Requests an entry from the kernel; null if it has none.</summary>
    /// <exception cref="BpfException">The kernel refused.</exception>
    public static Neighbour? Ask(NetlinkSocket.Requester request, NeighbourKey key)
    {
        Neighbour? found = null;
        try
        {
            request(
                NetlinkRequests.GetNeighbour(key), (in NetlinkMessage m) => found = Parse(m.Payload),
                $"read the neighbour entry of {key.Address}");
        }
        catch (BpfException e) when (e.Errno == Errno.ENOENT)
        {
            return null;
        }

        return found;
    }

    /// <summary>Parses RTM_NEWNEIGH and RTM_DELNEIGH. Returns null if the message is truncated or belongs to a bridge's table.</summary>
    public static Neighbour? Parse(ReadOnlySpan<byte> payload)
    {
        const byte FamilyBridge = 7;
        if (payload.Length < HeadSize || payload[0] == FamilyBridge)
            return null;
        int ifindex = BinaryPrimitives.ReadInt32LittleEndian(payload[4..]);
        NeighbourState state = (NeighbourState)BinaryPrimitives.ReadUInt16LittleEndian(payload[8..]);
        IPAddress? address = null;
        MacAddress? mac = null;
        NetlinkAttributes attributes = new(payload[HeadSize..]);
        while (attributes.MoveNext())
        {
            if (attributes.Type == 1 && attributes.Value.Length is 4 or 16)
                address = new IPAddress(attributes.Value); // NDA_DST
            if (attributes.Type == 2 && attributes.Value.Length == 6)
                mac = MacAddress.From(attributes.Value); // NDA_LLADDR
        }

        return address is null ? null : new Neighbour(new NeighbourKey(ifindex, address), mac, state);
    }
}
