using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.Kube.Model;
using GaleLb.State;
using GaleLb.State.Pools;

namespace GaleLb.Kube.Planning;

/// <summary>The annotations below galelb.io/ of a Service. A wrong one counts as missing, and is the <see cref="Fault"/>.</summary>
internal sealed class ServiceAnnotations
{
    private const int ShareKeyMax = 63;

    public ServiceAnnotations(Service service, ImmutableArray<AddressFamily> families)
    {
        foreach ((string key, string text) in service.Metadata.Annotations)
        {
            if (!key.StartsWith(KnownKeys.Prefix, StringComparison.Ordinal))
                continue;
            if (Take(key[KnownKeys.Prefix.Length..], text.Trim(), families) is { } wrong)
                Refuse($"The annotation {key}", text, wrong);
        }

        if (service.Spec.LoadBalancerIp is { Length: > 0 } field && TakeLoadBalancerIp(field, families) is { } expected)
            Refuse("spec.loadBalancerIP", field, expected);
        if (ProxyProtocol && WantsL2 == true)
        {
            WantsL2 = null;
            Refuse($"The annotation {KnownKeys.Prefix}forwarding", "l2", "\"l4\", because only that can send a PROXY protocol header");
        }
    }

    public string? Pool { get; private set; }

    /// <summary>At most one of each family.</summary>
    public ImmutableArray<IPAddress> Addresses { get; private set; } = [];

    public string? ShareKey { get; private set; }

    /// <summary>Null if the fields of the Service decide.</summary>
    public bool? WantsL2 { get; private set; }

    public bool ProxyProtocol { get; private set; }

    public Verdict? Fault { get; private set; }

    public IPAddress? AddressOf(AddressFamily family) => Addresses.FirstOrDefault(address => address.AddressFamily == family);

    /// <returns>What was expected; null if the annotation is valid.</returns>
    private string? Take(string name, string text, ImmutableArray<AddressFamily> families)
    {
        switch (name, text.ToLowerInvariant())
        {
            case ("pool", _) when AddressPool.CheckName(text) is null:
                Pool = text;
                return null;
            case ("pool", _):
                return "the name of a pool";
            case ("addresses", _):
                return TakeAddresses(text, families);
            case ("share-address", _) when text.Length <= ShareKeyMax && NameRules.CheckNode(text) is null:
                ShareKey = text;
                return null;
            case ("share-address", _):
                return $"a key of 1 to {ShareKeyMax} letters, digits, '.', '_' and '-'";
            case ("forwarding", "l2" or "l4"):
                WantsL2 = text[1] == '2';
                return null;
            case ("forwarding", _):
                return "\"l4\" or \"l2\"";
            case ("proxy-protocol", ("true" or "false") and var word):
                ProxyProtocol = word == "true";
                return null;
            case ("proxy-protocol", _):
                return "\"true\" or \"false\"";
            default:
                return "one of the annotations pool, addresses, share-address, forwarding and proxy-protocol";
        }
    }

    private string? TakeAddresses(string text, ImmutableArray<AddressFamily> families)
    {
        IPAddress?[] read = [.. text.Split(',', StringSplitOptions.TrimEntries).Select(AddressText.Parse)];
        ImmutableArray<IPAddress> valid = [.. read.OfType<IPAddress>().Where(address => families.Contains(address.AddressFamily))];
        if (valid.DistinctBy(address => address.AddressFamily).Count() != read.Length)
            return $"at most one address for each family of the Service ({string.Join(", ", families.Select(GroupNames.WordOf))})";
        Addresses = valid;
        return null;
    }

    private string? TakeLoadBalancerIp(string text, ImmutableArray<AddressFamily> families)
    {
        if (Addresses.IsEmpty)
            return TakeAddresses(text, families);
        bool isInAnnotation = AddressText.Parse(text) is { } address && Addresses.Contains(address);
        return isInAnnotation ? null : $"an address of the annotation {KnownKeys.Prefix}addresses, or nothing";
    }

    private void Refuse(string where, string text, string expected) =>
        Fault ??= new Verdict(Reason.InvalidAnnotation, $"{where} is {ShortText.Quote(text)}; expected {expected}.");
}
