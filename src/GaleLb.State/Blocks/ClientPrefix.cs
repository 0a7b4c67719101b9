using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.State.Nodes;

namespace GaleLb.State.Blocks;

/// <summary>A range of client addresses in CIDR notation. Ranges are ordered by address, then by length.</summary>
public sealed record ClientPrefix(IPAddress Address, byte Length) : IComparable<ClientPrefix>
{
    /// <summary>The same clients, as a range that passes <see cref="CheckNew"/>.</summary>
    public ClientPrefix Normalize() =>
        Length == 0 && Address.AddressFamily == AddressFamily.InterNetworkV6 ? new(IPAddress.IPv6Any, 0) : this;

    /// <summary>Checks a range that a user enters. A slip such as 2001:db8::/0 would cover all IPv6 clients.</summary>
    public string? CheckNew() => this == Normalize() ? Check() : $"{Address} has bits set after its prefix length of 0";

    /// <summary>Returns why no state can have the range, or null. Released logs can have any IPv6 address with the length 0.</summary>
    public string? Check()
    {
        int bits = Address.AddressFamily == AddressFamily.InterNetwork ? 32 : 128;
        if (Length > bits)
            return $"a prefix of {Address} has at most {bits} bits, not {Length}";
        if (Address.IsIPv4MappedToIPv6)
            return $"{Address} is an IPv4 address in IPv6 form; give it as IPv4";
        UInt128 host = Length == bits ? 0 : (UInt128.One << (bits - Length)) - 1;
        return (IpKey.Of(Address).Bits & host) == 0 ? null : $"{Address} has bits set after its prefix length of {Length}";
    }

    public int CompareTo(ClientPrefix? other)
    {
        if (other is null)
            return 1;
        int address = IpKey.Of(Address).CompareTo(IpKey.Of(other.Address));
        return address != 0 ? address : Length.CompareTo(other.Length);
    }

    public override string ToString() => $"{Address}/{Length}";

    /// <summary>Returns why a list of a service's networks is invalid; null if it is valid.</summary>
    internal static string? CheckList(ImmutableArray<ClientPrefix> networks, int countMax)
    {
        if (networks.Length > countMax)
            return $"a service has at most {countMax} networks of clients, not {networks.Length}";
        for (int i = 0; i < networks.Length; i++)
        {
            if (networks[i].Check() is { } wrong)
                return wrong;
            if (networks.AsSpan(0, i).IndexOf(networks[i]) >= 0)
                return $"{networks[i]} is listed twice";
        }

        return null;
    }
}
