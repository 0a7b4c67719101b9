using System.Globalization;
using System.Net;
using System.Net.Sockets;
using GaleLb.Configuration;
using GaleLb.State.Blocks;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>Reads addresses, ranges of clients and durations of requests.</summary>
internal static class RequestValues
{
    /// <summary>Reads "203.0.113.0/24", "2001:db8::/32", or a single address.</summary>
    /// <param name="stored">Ranges that the state has already. A request can name them, even if they would be refused as new ones.</param>
    public static ClientPrefix ReadRange(string? text, string field = "cidr", IEnumerable<ClientPrefix>? stored = null)
    {
        if (string.IsNullOrEmpty(text))
            throw Wrong("a range of clients such as \"203.0.113.0/24\" expected");
        string[] parts = text.Split('/');
        byte length = 0;
        bool isRange = parts.Length == 2 && byte.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out length);
        if ((parts.Length > 1 && !isRange) || ReadAddress(parts[0]) is not { } address)
            throw Wrong($"a range of clients such as \"203.0.113.0/24\", or one address, expected; not \"{text}\"");
        byte addressBits = (byte)(address.AddressFamily == AddressFamily.InterNetwork ? 32 : 128);
        ClientPrefix prefix = new(address, isRange ? length : addressBits);
        return prefix.CheckNew() is { } wrong && stored?.Contains(prefix) != true ? throw Wrong(wrong) : prefix;

        Problem Wrong(string detail) => Problem.Invalid(field, detail);
    }

    /// <summary>Rejects "10.1", which .NET would read as 10.0.0.1, and addresses with a zone such as %eth0.</summary>
    public static IPAddress? ReadAddress(string text)
    {
        if (!IPAddress.TryParse(text, out IPAddress? address))
            return null;
        bool hasStandardNotation = address.AddressFamily == AddressFamily.InterNetwork ? address.ToString() == text : !text.Contains('%');
        return hasStandardNotation ? address : null;
    }

    /// <summary>Reads a duration in milliseconds; null if none is given.</summary>
    public static long? ReadDuration(string? text, string field = "duration")
    {
        if (text is null)
            return null;
        return DurationText.TryParse(text, out TimeSpan duration) && duration > TimeSpan.Zero
            ? (long)duration.TotalMilliseconds
            : throw Problem.Invalid(field, $"a duration above 0 with its unit, such as \"10m\" or \"1m30s\", expected; not \"{text}\"");
    }
}
