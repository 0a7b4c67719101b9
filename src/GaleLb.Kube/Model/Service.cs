using System.Text.Json.Serialization;

namespace GaleLb.Kube.Model;

internal sealed record Service : IKubeObject
{
    public ObjectMeta Metadata { get; set; } = new();
    public ServiceSpec Spec { get; set; } = new();
    public ServiceStatus Status { get; set; } = new();

    [JsonIgnore]
    public string? Fault { get; set; }

    /// <summary>In the copy that a plan has: the message that <see cref="Condition.Requests"/> is to get with the next status.</summary>
    [JsonIgnore]
    public string? NextRequests { get; set; }

    /// <summary>Whether this is a NodePort with MetalLB's annotation for addresses, as during a move between load balancers.</summary>
    public bool IsNodePortWithAddresses() => Spec.Type == "NodePort"
        && (Metadata.Annotations.ContainsKey($"{KnownKeys.MetalLb}/{KnownKeys.MetalLbAddresses}")
            || Metadata.Annotations.ContainsKey($"{KnownKeys.FormerMetalLb}/{KnownKeys.MetalLbAddresses}"));
}

internal sealed record ServiceSpec
{
    public string Type { get; set; } = "";
    public string? LoadBalancerClass { get; set; }
    public IReadOnlyList<ServicePort> Ports { get; set; } = [];
    public IReadOnlyList<string> IpFamilies { get; set; } = [];
    public string? IpFamilyPolicy { get; set; }
    public string? ExternalTrafficPolicy { get; set; }
    public int HealthCheckNodePort { get; set; }
    public string? SessionAffinity { get; set; }
    public IReadOnlyList<string> LoadBalancerSourceRanges { get; set; } = [];

    [JsonPropertyName("loadBalancerIP")]
    public string? LoadBalancerIp { get; set; }
}

internal sealed record ServicePort
{
    public int Port { get; set; }
    public string Protocol { get; set; } = "TCP";
    public string Name { get; set; } = "";

    /// <summary>Zero if the Service has no node ports.</summary>
    public int NodePort { get; set; }
}

internal sealed record ServiceStatus
{
    public LoadBalancerStatus LoadBalancer { get; set; } = new();
    public IReadOnlyList<Condition> Conditions { get; set; } = [];
}

internal sealed record LoadBalancerStatus
{
    public IReadOnlyList<Ingress> Ingress { get; set; } = [];
}

/// <param name="IpMode">"VIP" if packets reach the nodes with this address, "Proxy" if they reach a node port.</param>
internal sealed record Ingress(string? Ip = null, string? IpMode = null);

internal sealed record Condition
{
    /// <summary>The type of the condition that gale-kube writes.</summary>
    public const string Ready = "galelb.io/Ready";

    /// <summary>The type of the condition in which gale-kube notes the requests for addresses that it has dealt with.</summary>
    public const string Requests = "galelb.io/AddressRequests";

    public string Type { get; set; } = "";
    public string Status { get; set; } = "";
    public string Reason { get; set; } = "";
    public string Message { get; set; } = "";
    public string? LastTransitionTime { get; set; }
}
