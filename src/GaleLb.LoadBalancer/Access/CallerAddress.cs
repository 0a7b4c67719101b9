using System.Net;

namespace GaleLb.LoadBalancer.Access;

/// <summary>Normalizes and checks the addresses of callers.</summary>
internal static class CallerAddress
{
    /// <summary>Converts ::ffff:a.b.c.d, the form of IPv4 callers on a dual-stack socket, to plain IPv4.</summary>
    public static IPAddress? Normalize(IPAddress? address) =>
        address is { IsIPv4MappedToIPv6: true } ? address.MapToIPv4() : address;

    public static bool IsLoopback(IPAddress? address) => address is not null && IPAddress.IsLoopback(address);
}
