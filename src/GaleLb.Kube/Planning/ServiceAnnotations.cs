using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.Api;
using GaleLb.Kube.Model;
using GaleLb.State;
using GaleLb.State.Pools;

namespace GaleLb.Kube.Planning;

/// <summary>The annotations of a Service. A wrong one is the <see cref="Fault"/>, and has a value only by <see cref="Keeping"/>.</summary>
internal sealed record ServiceAnnotations
{
    private const int ShareKeyMax = 63, NamespaceMax = 63;
    private const string KnownNames =
        "one of the annotations pool, addresses, share-address, share-namespaces, forwarding, proxy-protocol and syn-cookies";

    /// <summary>The names of the annotations whose meaning is unknown.</summary>
    private readonly HashSet<string> _unclear = [];

    public ServiceAnnotations(Service service, ImmutableArray<AddressFamily> families)
    {
        MetalLb = new MetalLbAnnotations(service, families);
        foreach ((string key, string text) in service.Metadata.Annotations)
        {
            if (!key.StartsWith(KnownKeys.Prefix, StringComparison.Ordinal))
                continue;
            string name = key[KnownKeys.Prefix.Length..];
            if (Take(name, text.Trim(), families) is not { } wrong)
                continue;
            Refuse($"The annotation {key}", text, wrong);
            // An unknown name may be a misspelling of any that is missing.
            string[] meant = wrong == KnownNames ? ["share-address", "forwarding", "proxy-protocol", "syn-cookies"] : [];
            _unclear.UnionWith(meant.Where(other => !service.Metadata.Annotations.ContainsKey(KnownKeys.Prefix + other)).Append(name));
        }

        if (service.Spec.LoadBalancerIp is { Length: > 0 } field && TakeLoadBalancerIp(field, families) is { } expected)
            Refuse("spec.loadBalancerIP", field, expected);
        if (ProxyProtocol && WantsL2 == true)
        {
            WantsL2 = null;
            _unclear.UnionWith(["forwarding", "proxy-protocol"]);
            Refuse($"The annotation {KnownKeys.Prefix}forwarding", "l2", "\"l4\", because only that can send a PROXY protocol header");
        }

        AnyFault = Fault ?? families.Where(family => !HasOwnWish(family)).Select(MetalLb.FaultOf).FirstOrDefault(one => one is not null);
    }

    public string? Pool { get; private set; }

    /// <summary>At most one of each family.</summary>
    public ImmutableArray<IPAddress> Addresses { get; private set; } = [];

    public string? ShareKey { get; private set; }

    /// <summary>The other namespaces whose Services may have the address too.</summary>
    public ImmutableHashSet<string> ShareNamespaces { get; private set; } = [];

    /// <summary>Null if the fields of the Service decide.</summary>
    public bool? WantsL2 { get; private set; }

    public bool ProxyProtocol { get; private set; }

    /// <summary>Null if the service gets the default.</summary>
    public bool? SynCookies { get; private set; }

    public Verdict? Fault { get; private set; }

    public MetalLbAnnotations MetalLb { get; }

    public string? AnyPool => Pool ?? MetalLb.Pool;
    public string? AnyShareKey => ShareKey ?? MetalLb.ShareKey;

    /// <summary>Includes a wrong annotation of MetalLB, unless one of GaleLB overrides it for all families.</summary>
    public Verdict? AnyFault { get; }

    public static Verdict Invalid(string where, string text, string expected) =>
        new(Reason.InvalidAnnotation, $"{where} is {ShortText.Quote(text)}; expected {expected}.");

    /// <returns>The addresses, or none and what was expected.</returns>
    public static (ImmutableArray<IPAddress> Addresses, string? Expected) ReadAddresses(string text, ImmutableArray<AddressFamily> families)
    {
        if (text.Contains('/', StringComparison.Ordinal))
            return ([], "addresses without a prefix length");
        IPAddress?[] read = [.. text.Split(',', StringSplitOptions.TrimEntries).Select(KubeAddress.Parse)];
        ImmutableArray<IPAddress> valid = [.. read.OfType<IPAddress>().Where(address => families.Contains(address.AddressFamily))];
        return valid.DistinctBy(address => address.AddressFamily).Count() == read.Length ? (valid, null)
            : ([], $"at most one address for each family of the Service ({string.Join(", ", families.Select(GroupNames.WordOf))})");
    }

    public IPAddress? AddressOf(AddressFamily family) => Addresses.FirstOrDefault(address => address.AddressFamily == family);

    /// <summary>Whether the address and the pool that are named for MetalLB are overridden.</summary>
    public bool HasOwnWish(AddressFamily family) => Pool is not null || AddressOf(family) is not null;

    public AddressWish WishOf(AddressFamily family)
    {
        if (HasOwnWish(family))
            return new(AddressOf(family), Pool);
        return MetalLb.AddressOf(family) is { } address ? new(address, null) : new(null, MetalLb.Pool);
    }

    /// <summary>Returns a copy in which wrong annotations have their last good meaning.</summary>
    /// <param name="present">The services that GaleLB has for the Service.</param>
    public ServiceAnnotations Keeping(IReadOnlyList<ServiceDocument> present, SettledRequests settled, bool hasNodePorts)
    {
        ServiceAnnotations kept = this;
        if (_unclear.Contains("share-address") && IsShareKey(settled.ShareKey))
            kept = kept with { ShareKey = settled.ShareKey };
        if (present.Count == 0)
            return kept;
        if (_unclear.Contains("proxy-protocol"))
            kept = kept with { ProxyProtocol = present.Any(service => service.ProxyProtocol) };
        if (_unclear.Contains("syn-cookies"))
            kept = kept with { SynCookies = present.Max(service => service.SynCookies) };
        if (_unclear.Contains("forwarding"))
            kept = kept with { WantsL2 = ForwardingChoice.IsForL2(ForwardingChoice.FindRecorded(present[0])) || !hasNodePorts };
        return kept is { ProxyProtocol: true, WantsL2: true } ? kept with { WantsL2 = null } : kept;
    }

    private static bool IsShareKey(string text) => text.Length <= ShareKeyMax && NameRules.CheckNode(text) is null;

    private static bool IsNamespace(string text) =>
        text.Length is > 0 and <= NamespaceMax && text.All(c => c is (>= 'a' and <= 'z') or (>= '0' and <= '9') or '-');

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
            case ("share-address", _) when IsShareKey(text):
                ShareKey = text;
                return null;
            case ("share-address", _):
                return $"a key of 1 to {ShareKeyMax} letters, digits, '.', '_' and '-'";
            case ("share-namespaces", _) when text.Split(',', StringSplitOptions.TrimEntries) is var names && names.All(IsNamespace):
                ShareNamespaces = [.. names];
                return null;
            case ("share-namespaces", _):
                return "names of namespaces, separated by commas";
            case ("forwarding", "l2" or "l4"):
                WantsL2 = text[1] == '2';
                return null;
            case ("forwarding", _):
                return "\"l4\" or \"l2\"";
            case ("proxy-protocol", ("true" or "false") and var word):
                ProxyProtocol = word == "true";
                return null;
            case ("syn-cookies", ("true" or "false") and var word):
                SynCookies = word == "true";
                return null;
            case ("proxy-protocol" or "syn-cookies", _):
                return "\"true\" or \"false\"";
            default:
                return KnownNames;
        }
    }

    private string? TakeAddresses(string text, ImmutableArray<AddressFamily> families)
    {
        (Addresses, string? expected) = ReadAddresses(text, families);
        return expected;
    }

    private string? TakeLoadBalancerIp(string text, ImmutableArray<AddressFamily> families)
    {
        if (Addresses.IsEmpty)
            return TakeAddresses(text, families);
        bool isInAnnotation = KubeAddress.Parse(text) is { } address && Addresses.Contains(address);
        return isInAnnotation ? null : $"an address of the annotation {KnownKeys.Prefix}addresses, or nothing";
    }

    private void Refuse(string where, string text, string expected) => Fault ??= Invalid(where, text, expected);
}
