using System.Buffers.Binary;
using System.Net;
using GaleLb.State.Addresses;

namespace GaleLb.DataPlane.Netlink;

/// <param name="IsGlobal">The address has global scope: it is neither link-local nor host-local.</param>
public sealed record InterfaceAddress(int Ifindex, IPAddress Address, int PrefixLength, bool IsGlobal)
{
    private const int HeadSize = 8;
    private const byte Deprecated = 0x20; // IFA_F_DEPRECATED
    private const byte Permanent = 0x80; // IFA_F_PERMANENT
    private const byte ScopeSite = 200;

    /// <summary>The lifetime of an address that a replica holds. The packet programs stop answers much earlier, with the lease.</summary>
    internal static readonly TimeSpan MovingLifetime = TimeSpan.FromSeconds(4);

    /// <summary>The process that has added an address may have had any failover_time.</summary>
    private static readonly TimeSpan MovingLifetimeMax = MovingLifetime + FailoverTime.Longest.Extension;

    /// <summary>The kernel removes the address when its lifetime is over.</summary>
    public bool HasLifetime { get; init; }

    /// <summary>With IPv6, the kernel prefers other addresses as the source of its connections.</summary>
    public bool IsDeprecated { get; init; }

    /// <summary>
    /// It has no subnet and at most <see cref="MovingLifetimeMax"/> left, like the addresses that a replica holds, or held until it was
    /// killed.
    /// </summary>
    public bool IsMoving { get; init; }

    public bool HasInSubnet(IPAddress other)
    {
        ReadOnlySpan<byte> one = Address.GetAddressBytes(), two = other.GetAddressBytes();
        (int whole, int bits) = Math.DivRem(PrefixLength, 8);
        if (one.Length != two.Length || !one[..whole].SequenceEqual(two[..whole]))
            return false;
        return bits == 0 || (one[whole] ^ two[whole]) >> (8 - bits) == 0;
    }

    /// <summary>Parses RTM_NEWADDR and RTM_DELADDR. Returns null if the message is truncated or has no address.</summary>
    public static InterfaceAddress? Parse(ReadOnlySpan<byte> payload)
    {
        if (payload.Length < HeadSize)
            return null;
        int ifindex = BinaryPrimitives.ReadInt32LittleEndian(payload[4..]);
        IPAddress? address = null;
        IPAddress? local = null;
        uint valid = uint.MaxValue;
        NetlinkAttributes attributes = new(payload[HeadSize..]);
        while (attributes.MoveNext())
        {
            if (attributes.Value.Length is not (4 or 16))
                continue;
            if (attributes.Type == 6)
                valid = BinaryPrimitives.ReadUInt32LittleEndian(attributes.Value[4..]); // IFA_CACHEINFO: ifa_valid
            if (attributes.Type == 1)
                address = new IPAddress(attributes.Value); // IFA_ADDRESS: the peer's on point-to-point links
            if (attributes.Type == 2)
                local = new IPAddress(attributes.Value); // IFA_LOCAL
        }

        address = local ?? address;
        return address is null ? null : new InterfaceAddress(ifindex, address, payload[1], payload[3] <= ScopeSite)
        {
            HasLifetime = (payload[2] & Permanent) == 0,
            IsDeprecated = (payload[2] & Deprecated) != 0,
            IsMoving = valid <= MovingLifetimeMax.TotalSeconds && payload[1] == 8 * address.GetAddressBytes().Length,
        };
    }
}
