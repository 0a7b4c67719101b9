using System.Text.Json.Serialization;

namespace GaleLb.Kube.Model;

/// <summary>A Node of Kubernetes.</summary>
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
    public bool? Unschedulable { get; set; }
}

internal sealed record Taint(string? Key = null);

internal sealed record NodeStatus
{
    public IReadOnlyList<NodeAddress> Addresses { get; set; } = [];

    /// <summary>Only those that report a broken pod network or a silent kubelet. Health checks decide about everything else.</summary>
    public IReadOnlyList<NodeCondition?>? Conditions
    {
        get;
        set => field = [.. (value ?? []).Where(one => one == NodeCondition.WithoutNetwork || one == NodeCondition.Silent)];
    } = [];

    public bool Has(NodeCondition condition) => Conditions!.Contains(condition);
}

internal sealed record NodeCondition(string? Type = null, string? Status = null)
{
    public static readonly NodeCondition WithoutNetwork = new("NetworkUnavailable", "True");

    /// <summary>The API server does not hear the node. Its kube-proxy can stay healthy with the rules for former pods.</summary>
    public static readonly NodeCondition Silent = new("Ready", "Unknown");
}

internal sealed record NodeAddress(string? Type = null, string? Address = null);
