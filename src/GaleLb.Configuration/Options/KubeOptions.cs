using System.Collections.Immutable;

namespace GaleLb.Configuration.Options;

/// <summary>A valid configuration of gale-kube, with defaults for missing keys.</summary>
public sealed record KubeOptions
{
    public const ushort KubeProxyPort = 10256;

    /// <summary>As the only item of <see cref="Pools"/>, it stands for all pools of the replicas.</summary>
    public const string AllPools = "*";

    /// <summary>Null for the pod's service account.</summary>
    public string? Kubeconfig { get; init; }

    /// <summary>Null for the kubeconfig's current context.</summary>
    public string? Context { get; init; }

    /// <summary>The pools that new addresses come from, in order.</summary>
    public ImmutableArray<string> Pools { get; init; } = [];

    /// <summary>The group of services and nodes that this instance writes.</summary>
    public string Group { get; init; } = "";

    public string Class { get; init; } = "galelb.io/lb";
    public bool WithoutClass { get; init; }

    /// <summary>Null if nodes with the label are a last resort.</summary>
    public bool? IgnoreExcludeLabel { get; init; }

    public bool LocalIgnoresExcludeLabel { get; init; }

    /// <summary>For Services without an annotation for it.</summary>
    public KubeForwarding Forwarding { get; init; }

    /// <summary>Whether Services with L4 get the ipMode VIP too, unless they have a PROXY header.</summary>
    public bool PrefersVip { get; init; }

    public ushort NodeCheckPort { get; init; } = KubeProxyPort;

    /// <summary>Empty if the check only connects.</summary>
    public string NodeCheckPath { get; init; } = "/healthz";

    public Uri Api { get; init; } = new("http://127.0.0.1:5555");
    public string? TokenFile { get; init; }
    public string? CaFile { get; init; }
}

public enum KubeForwarding
{
    /// <summary>The fields of each Service decide.</summary>
    Auto,
    L4,
    L2,
}
