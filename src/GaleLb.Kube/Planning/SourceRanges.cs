using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using GaleLb.Kube.Model;
using GaleLb.State.Services;

namespace GaleLb.Kube.Planning;

/// <summary>Converts the source ranges of a Service to the networks of <c>allow</c>.</summary>
internal static class SourceRanges
{
    /// <returns>The networks, or why the Service cannot be limited to them. It must not be served then.</returns>
    public static (ImmutableArray<string> Networks, Verdict? Fault) Read(Service service)
    {
        IReadOnlyList<string> texts = service.Spec.LoadBalancerSourceRanges;
        if (texts.Count == 0 && service.Metadata.Annotations.GetValueOrDefault(KnownKeys.SourceRanges)?.Trim() is { Length: > 0 } annotated)
            texts = annotated.Split(',');
        SortedSet<string> networks = new(StringComparer.Ordinal);
        foreach (string text in texts)
        {
            if (Parse(text.Trim()) is not { } network)
            {
                return ([], new(
                    Reason.InvalidAnnotation, $"The source range {ShortText.Quote(text)} is no network; expected one like 10.0.0.0/24."));
            }

            networks.Add(network.ToString());
        }

        return networks.Count <= ServiceDefinition.AllowMax ? ([.. networks], null) : ([], new(
            Reason.TooManySourceRanges,
            $"The Service has {networks.Count} source ranges, and at most {ServiceDefinition.AllowMax} are possible. It is not served."));
    }

    /// <summary>Kubernetes accepts host bits, IPv4 in IPv6 form, and leading zeros, which are not octal there.</summary>
    private static IPNetwork? Parse(string text)
    {
        if (text.Split('/') is not [var host, var bits] || KubeAddress.Parse(host) is not { } address
            || !byte.TryParse(bits, NumberStyles.None, CultureInfo.InvariantCulture, out byte length))
        {
            return null;
        }

        if (address.IsIPv4MappedToIPv6 && length >= 96)
            (address, length) = (address.MapToIPv4(), (byte)(length - 96));
        byte[] bytes = address.GetAddressBytes();
        if (length > bytes.Length * 8)
            return null;
        for (int bit = length; bit < bytes.Length * 8; bit++)
            bytes[bit / 8] &= (byte)~(0x80 >> (bit % 8));
        return new IPNetwork(new IPAddress(bytes), length);
    }
}
