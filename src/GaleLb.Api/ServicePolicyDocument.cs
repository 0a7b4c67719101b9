namespace GaleLb.Api;

/// <summary>Which nodes a service uses, how long connections last, and how many a client gets. The fields are those of a request.</summary>
public sealed record ServicePolicyDocument
{
    /// <summary>The nodes that the service lists, in order; empty for all nodes that are for it.</summary>
    public IReadOnlyList<ListedNodeFields> Nodes { get; set; } = [];
    public bool Failback { get; set; } = true;
    public string BackupUse { get; set; } = "all";

    /// <summary>A duration or "forever"; null for the rules of the cluster.</summary>
    public string? FlowGrace { get; set; }

    /// <summary>Null for the timeouts of the replica.</summary>
    public string? IdleTimeout { get; set; }
    public ClientLimitsFields? ClientLimits { get; set; }
}
