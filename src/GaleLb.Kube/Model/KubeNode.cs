using System.Text.Json.Serialization;

namespace GaleLb.Kube.Model;

/// <summary>A Node of Kubernetes. Its conditions are left out, because health checks decide whether it works.</summary>
internal sealed record KubeNode : IKubeObject
{
    public ObjectMeta Metadata { get; set; } = new();
    public NodeSpec Spec { get; set; } = new();
    public NodeStatus Status { get; set; } = new();

    [JsonIgnore]
    public string? Fault { get; set; }
}

internal sealed record NodeSpec
{
    public IReadOnlyList<Taint> Taints { get; set; } = [];
}

internal sealed record Taint(string? Key = null);

internal sealed record NodeStatus
{
    public IReadOnlyList<NodeAddress> Addresses { get; set; } = [];
}

internal sealed record NodeAddress(string? Type = null, string? Address = null);
