using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;

namespace GaleLb.Configuration;

/// <summary>Parses IP addresses from user input.</summary>
public static class AddressText
{
    /// <summary>The default load_balancer_port, which the address of a replica has if it names no port.</summary>
    public const ushort ReplicaPort = 9090;

    /// <summary>Parses an address in its usual notation. .NET would accept the incomplete "203.0.113" as 203.0.0.113.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out IPAddress? address) =>
        IPAddress.TryParse(text, out address)
        && (address.AddressFamily == AddressFamily.InterNetworkV6 || address.ToString().Equals(text, StringComparison.Ordinal));

    /// <summary>Parses the address of a replica: IP:PORT, or an IP with <see cref="ReplicaPort"/>.</summary>
    public static bool TryParseReplica(string text, [NotNullWhen(true)] out IPEndPoint? replica)
    {
        if (!IPEndPoint.TryParse(text, out replica))
            return false;
        if (replica.Port > 0)
            return true;
        replica.Port = ReplicaPort;
        // .NET also takes "[::1]:0" for an address.
        return TryParse(text, out _) && !text.Contains("]:", StringComparison.Ordinal);
    }
}
