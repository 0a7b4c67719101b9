using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using GaleLb.Configuration.Options;
using GaleLb.State.Pools;
using GaleLb.State.Settings;

namespace GaleLb.Configuration.Schema;

/// <summary>All keys of gale-kube's file.</summary>
internal static class KubeSchema
{
    public static readonly ConfigurationSection<KubeOptions> Section = new("",
        "One file describes one Kubernetes cluster, and has no sections. Relative paths start at the directory of the file.");

    public static readonly ConfigurationKey<string?> Kubeconfig = Section.Key("kubeconfig", TextKinds.OptionalFilePath,
        "the pod's service account", (o, v) => o with { Kubeconfig = v },
        "File with the address of the API server and the credentials for it. It is required outside a pod.");

    public static readonly ConfigurationKey<string?> Context = Section.Key("context",
        TextKinds.Optional(TextKinds.Text("the name of a context", t => t.Length > 0)), "the current context",
        (o, v) => o with { Context = v }, "Context of the kubeconfig to use.");

    public static readonly ConfigurationKey<ImmutableArray<string>> Pools = Section.Key("pools",
        ValueKinds.ListOf(
            TextKinds.Text("the name of a pool", t => t == KubeOptions.AllPools || AddressPool.CheckName(t) is null),
            "a list of pools such as [\"public\"]", mayBeEmpty: false),
        null, (o, v) => o with { Pools = v },
        "Pools that the addresses of Services come from, in this order. [\"*\"] stands for all: those with namespaces, then \"default\", "
        + "then the others by name. It needs a token that may use all.");

    public static readonly ConfigurationKey<string> Group = Section.Key("group",
        TextKinds.Text("a name of 1 to 63 letters, digits, '_' and '-'", t => GroupRecord.CheckName(t) is null),
        "the file's name without .toml", (o, v) => o with { Group = v },
        "Group that gets the services and nodes of this cluster. It must be the same on all replicas, and different for each cluster.");

    public static readonly ConfigurationKey<string> Class = Section.Key("class",
        TextKinds.Text("a class such as \"galelb.io/lb\"", IsClass), "\"galelb.io/lb\"", (o, v) => o with { Class = v },
        "Value of `loadBalancerClass` that selects the Services to serve.");

    public static readonly ConfigurationKey<bool> WithoutClass = Section.Key("without_class", ValueKinds.Boolean, "false",
        (o, v) => o with { WithoutClass = v },
        "Whether Services without a class are served too. No other load balancer of the cluster may serve them.");

    public static readonly ConfigurationKey<KubeForwarding> Forwarding = Section.Key("forwarding",
        ValueKinds.Choice(("auto", KubeForwarding.Auto), ("l4", KubeForwarding.L4), ("l2", KubeForwarding.L2)), "\"auto\"",
        (o, v) => o with { Forwarding = v },
        "Forwarding of Services without the annotation `galelb.io/forwarding`. With \"auto\", their fields decide. A change ends the "
        + "connections of the Services that it affects.");

    public static readonly ConfigurationKey<bool> IpMode = Section.Key("ip_mode", ValueKinds.Choice(("auto", false), ("vip", true)),
        "\"auto\"", (o, v) => o with { PrefersVip = v },
        "With \"vip\", kube-proxy serves pods and nodes that call the address of a Service with L4, as it does with L2. Set it if replicas "
        + "with failover \"bgp\" run on nodes. It does not apply to Services with a PROXY header.");

    public static readonly ConfigurationKey<bool?> IgnoreExcludeLabel = Section.Key("ignore_exclude_label", ValueKinds.OptionalBoolean,
        "only if no other node can", (o, v) => o with { IgnoreExcludeLabel = v },
        "Whether nodes with the label `node.kubernetes.io/exclude-from-external-load-balancers` get connections.");

    public static readonly ConfigurationKey<bool> LocalIgnoresExcludeLabel = Section.Key("local_ignores_exclude_label", ValueKinds.Boolean,
        "false", (o, v) => o with { LocalIgnoresExcludeLabel = v },
        "Whether Services with the traffic policy `Local` use pods on those nodes like any others. ignore_exclude_label overrides it.");

    public static readonly ConfigurationKey<ushort> NodeCheckPort = Section.Key("node_check_port", ValueKinds.Port, "10256",
        (o, v) => o with { NodeCheckPort = v },
        "Port of the health check of nodes, for Services with the traffic policy `Cluster`. The default is kube-proxy's.");

    public static readonly ConfigurationKey<string> NodeCheckPath = Section.Key("node_check_path",
        TextKinds.Text("a path such as \"/healthz\", or \"\"", t => t is "" or ['/', ..] && t.All(c => c is > ' ' and < '\x7F')),
        "\"/healthz\"", (o, v) => o with { NodeCheckPath = v }, "Path that this check requests. With \"\", the check only connects.");

    public static readonly ConfigurationKey<Uri> Api = Section.Key("api",
        ValueKinds.Text<Uri>("an address such as \"http://127.0.0.1:5555\"", TryParseApi), "\"http://127.0.0.1:5555\"",
        (o, v) => o with { Api = v }, "REST API of the replica beside this instance.");

    public static readonly ConfigurationKey<string?> TokenFile = Section.Key("token_file", TextKinds.OptionalFilePath, "none",
        (o, v) => o with { TokenFile = v }, "File with the token for that API. A change of the file needs no restart.");

    public static readonly ConfigurationKey<string?> CaFile = Section.Key("ca_file", TextKinds.OptionalFilePath,
        "the machine's authorities", (o, v) => o with { CaFile = v },
        "File with the authority that signed the replica's certificate (PEM), if api begins with https.");

    public static IReadOnlyList<ConfigurationSection> Sections => [Section];

    /// <summary>Kubernetes requires the form of a label's key: a name with an optional prefix.</summary>
    private static bool IsClass(string text) =>
        text.Split('/') is { Length: <= 2 } parts
        && parts.All(part => part.Length > 0 && part.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-'));

    private static bool TryParseApi(string text, [MaybeNullWhen(false)] out Uri result) =>
        Uri.TryCreate(text, UriKind.Absolute, out result)
        && result is { Scheme: "http" or "https", Host.Length: > 0, PathAndQuery: "/", UserInfo: "", Fragment: "" };
}
