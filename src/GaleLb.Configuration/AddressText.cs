using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;

namespace GaleLb.Configuration;

/// <summary>Parses IP addresses from user input.</summary>
public static class AddressText
{
    /// <summary>Parses an address in its usual notation. .NET would accept the incomplete "203.0.113" as 203.0.0.113.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out IPAddress? address) =>
        IPAddress.TryParse(text, out address)
        && (address.AddressFamily == AddressFamily.InterNetworkV6 || address.ToString().Equals(text, StringComparison.Ordinal));
}
