using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Blocks;

namespace GaleLb.State.Nodes;

/// <summary>The addresses to which a group may make the replicas send.</summary>
/// <param name="AllowsLocal">Allows loopback and link-local addresses.</param>
/// <param name="AllowsOwnPorts">Allows the ports of gale-lb and protected_ports at the addresses of members.</param>
/// <param name="Networks">The networks of all other addresses; empty for no limit.</param>
public sealed record TargetLimits(bool AllowsLocal, bool AllowsOwnPorts, ImmutableArray<ClientPrefix> Networks)
{
    public const int NetworksMax = 128;

    /// <summary>The limits of a group's token without options.</summary>
    public static readonly TargetLimits Default = new(AllowsLocal: false, AllowsOwnPorts: false, []);

    /// <summary>The operator has no limits.</summary>
    public static readonly TargetLimits None = new(AllowsLocal: true, AllowsOwnPorts: true, []);

    /// <summary>Loopback, link-local, unspecified, multicast and broadcast addresses, which all end at the machine or its links.</summary>
    private static readonly ImmutableArray<IPNetwork> Local =
    [
        .. new[] { "0.0.0.0/32", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/4", "255.255.255.255/32", "::/127", "fe80::/10", "ff00::/8" }
            .Select(text => IPNetwork.Parse(text)),
    ];

    /// <summary>Returns why an address is beyond these limits; null if it is not.</summary>
    public string? FindObstacle(IPAddress address)
    {
        IPAddress plain = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        if (Local.Any(network => network.Contains(plain)))
            return AllowsLocal ? null : $"{address} is a loopback or link-local address; the group's token needs allow:local for that";
        return Networks.IsEmpty || Networks.Any(network => new IPNetwork(network.Address, network.Length).Contains(plain))
            ? null
            : $"{address} is in none of the networks of the group's token ({string.Join(", ", Networks)})";
    }

    /// <summary>Returns what is wrong with the networks; null if they are valid.</summary>
    public string? Check() => Networks.Length > NetworksMax
        ? $"at most {NetworksMax} networks expected, not {Networks.Length}"
        : Networks.Select(network => network.CheckNew()).FirstOrDefault(wrong => wrong is not null);

    /// <summary>Compares by value.</summary>
    public bool Equals(TargetLimits? other) =>
        other is not null && (AllowsLocal, AllowsOwnPorts) == (other.AllowsLocal, other.AllowsOwnPorts)
        && Networks.SequenceEqual(other.Networks);

    public override int GetHashCode() => HashCode.Combine(AllowsLocal, AllowsOwnPorts, Networks.Length);
}
