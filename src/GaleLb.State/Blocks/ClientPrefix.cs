using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.State.Nodes;

namespace GaleLb.State.Blocks;

/// <summary>A range of client addresses in CIDR notation. Ranges are ordered by address, then by length.</summary>
public sealed record ClientPrefix(IPAddress Address, byte Length) : IComparable<ClientPrefix>
{
    /// <summary>The first state version that refuses IPv6 ranges such as 2001:db8::/0.</summary>
    internal const uint ZeroLengthVersionMin = 8;

    /// <summary>Returns what is wrong with the range; null if a state can contain it. New ranges need <see cref="CheckAt"/>.</summary>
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

    /// <summary>Checks a new range. <see cref="Check"/> accepts any IPv6 address with the length 0, which covers all clients.</summary>
    internal string? CheckAt(uint stateVersion) => stateVersion >= ZeroLengthVersionMin && Length == 0 && IpKey.Of(Address).Bits != 0
        ? $"{Address} has bits set after its prefix length of 0"
        : Check();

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
