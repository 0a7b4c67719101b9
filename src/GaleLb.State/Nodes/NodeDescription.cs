using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.State.Keys;

namespace GaleLb.State.Nodes;

/// <summary>
/// What a node reports about itself. <paramref name="Instance"/> is random for each start of its process.
/// </summary>
public sealed record NodeDescription(
    ulong Instance, IPAddress Address, ushort Port, ushort Weight, ImmutableArray<string> Services) : NodeParameters(Port, Weight, Services)
{
    public const ushort WeightMax = 1000;
    public const ushort WeightDefault = 100;
    public const int ServicesMax = 512;
    public const uint ConnectionsMax = 1_000_000;

    /// <summary>
    /// The address without an IPv6 zone. The log does not store zones, so that a description with a zone would never equal the stored one.
    /// </summary>
    public IPAddress Address { get; init; } =
        Address is { AddressFamily: AddressFamily.InterNetworkV6, ScopeId: not 0 } ? new IPAddress(Address.GetAddressBytes()) : Address;

    /// <summary>Sorts names and removes duplicates, as records store them.</summary>
    public static ImmutableArray<string> Canonical(ImmutableArray<string> names)
    {
        if (names.IsDefaultOrEmpty)
            return [];
        return IsCanonical(names) ? names : [.. names.Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];
    }

    /// <summary>Returns the invalid field and the reason; null if the node can be registered.</summary>
    public (string Field, string Message)? Check()
    {
        if (CheckAddress(Address) is { } address)
            return ("address", address);
        if (Weight > WeightMax)
            return ("weight", $"a weight is from 0 to {WeightMax}, not {Weight}");
        if (MaxConnections > ConnectionsMax)
            return ("max_connections", $"at most {ConnectionsMax} expected, not {MaxConnections}");
        return NodeKeys.Parameters.FindFault(this) ?? CheckServices("services", Services);
    }

    /// <summary>Checks a list of services. Returns the field and an error message; null if the list is valid.</summary>
    public static (string Field, string Message)? CheckServices(string field, ImmutableArray<string> names)
    {
        if (names.Length > ServicesMax)
            return (field, $"at most {ServicesMax} services may be named, not {names.Length}");
        if (!IsCanonical(names))
            return (field, "service names must be in ordinal order, without duplicates");
        foreach (string name in names)
        {
            if (NameRules.CheckService(name) is { } wrong)
                return (field, wrong);
        }

        return null;
    }

    internal static string? CheckAddress(IPAddress address)
    {
        if (address.IsIPv4MappedToIPv6)
            return $"{address} is an IPv4 address in IPv6 form; give it as IPv4";
        bool v4 = address.AddressFamily == AddressFamily.InterNetwork;
        bool isUnspecified = address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);
        bool isMulticast = address.IsIPv6Multicast || (v4 && address.GetAddressBytes()[0] is >= 224 and < 240);
        bool unusable = isUnspecified || isMulticast || address.Equals(IPAddress.Broadcast);
        return unusable ? $"{address} is not the address of one host" : null;
    }

    private static bool IsCanonical(ImmutableArray<string> names)
    {
        for (int i = 1; i < names.Length; i++)
        {
            if (string.CompareOrdinal(names[i - 1], names[i]) >= 0)
                return false;
        }

        return true;
    }
}
