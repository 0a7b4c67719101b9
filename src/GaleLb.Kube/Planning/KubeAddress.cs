using System.Globalization;
using System.Net;

namespace GaleLb.Kube.Planning;

internal static class KubeAddress
{
    /// <summary>Reads an address as Kubernetes does. IPAddress.Parse would take "10.1" too, and "010" for 8.</summary>
    public static IPAddress? Parse(string? text)
    {
        if (text is null || text.AsSpan().ContainsAny('%', '['))
            return null;
        if (text.Contains(':', StringComparison.Ordinal))
            return IPAddress.TryParse(text, out IPAddress? address) ? address : null;
        string[] parts = text.Split('.');
        byte[] bytes = new byte[4];
        return parts.Length == 4
            && Enumerable.Range(0, 4).All(i => byte.TryParse(parts[i], NumberStyles.None, CultureInfo.InvariantCulture, out bytes[i]))
            ? new IPAddress(bytes) : null;
    }
}
