using System.Text.Json.Serialization;

namespace GaleLb.Api;

/// <summary>The clients, services and nodes with most connections through all replicas, the largest first.</summary>
public sealed record TopConnectionsDocument
{
    /// <summary>All connections that match the filters.</summary>
    public long Connections { get; set; }
    public IReadOnlyList<ReplicaConnectionsDocument> Replicas { get; set; } = [];

    /// <summary>By IPv4 address or IPv6 /64.</summary>
    public IReadOnlyList<ConnectionCountDocument> Clients { get; set; } = [];
    public IReadOnlyList<ConnectionCountDocument> Services { get; set; } = [];
    public IReadOnlyList<ConnectionCountDocument> Nodes { get; set; } = [];

    /// <summary>The services whose connections are never counted, and why; null if there are none.</summary>
    public string? Note { get; set; }

    /// <summary>Absent with a filter by state.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RecentConnectionsDocument? Recent { get; set; }
}

/// <summary>The half-open and ended connections that replicas still track. They show who opens many short connections.</summary>
public sealed record RecentConnectionsDocument
{
    public long Connections { get; set; }

    /// <summary>By IPv4 address or IPv6 /64.</summary>
    public IReadOnlyList<ConnectionCountDocument> Clients { get; set; } = [];
    public IReadOnlyList<ConnectionCountDocument> Services { get; set; } = [];

    /// <summary>Always empty. Clients of 0.5.0 read it.</summary>
    public IReadOnlyList<string> WithoutReplicas { get; set; } = [];
}

/// <summary>The result of a request to end connections.</summary>
public sealed record EndedConnectionsDocument
{
    public bool DryRun { get; set; }

    /// <summary>The open connections that were ended, or would be.</summary>
    public long Connections { get; set; }

    /// <summary>A replica that is missing may still have its connections.</summary>
    public IReadOnlyList<ReplicaConnectionsDocument> Replicas { get; set; } = [];

    /// <summary>The services whose connections cannot be ended, or what limits the effect of surplus; null if there is nothing.</summary>
    public string? Note { get; set; }

    /// <summary>With surplus: the nodes that get new connections. Otherwise absent.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<NodeSurplusDocument>? Nodes { get; set; }

    /// <summary>With surplus: why the rest of it was not ended. Otherwise absent.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Stopped { get; set; }
}

/// <summary>A node's connections in a service when the request began.</summary>
public sealed record NodeSurplusDocument
{
    public string Name { get; set; } = "";
    public long Open { get; set; }

    /// <summary>Its part of the connections of all these nodes, by its weight and within its max_connections.</summary>
    public long Share { get; set; }

    /// <summary>Its connections that were ended, or would be.</summary>
    public long Ended { get; set; }
}

public sealed record ConnectionCountDocument
{
    public string Name { get; set; } = "";
    public long Connections { get; set; }
}

/// <summary>One replica's part of the connections that a request concerns.</summary>
public sealed record ReplicaConnectionsDocument
{
    public string Id { get; set; } = "";
    public string Address { get; set; } = "";

    /// <summary>Null if the replica gave no answer.</summary>
    public long? Connections { get; set; }

    /// <summary>Why it gave none; null if it did.</summary>
    public string? Missing { get; set; }

    /// <summary>In counted_by: a log index that its kernel had reached before the count began. Absent if none is known.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ulong? KernelIndex { get; set; }

    /// <summary>In counted_by: when the count began. Requests that follow each other closely share one count.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? CountedAt { get; set; }

    /// <summary>In counted_by: true if it is known to be a witness, which has no connections. Otherwise absent.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? Witness { get; set; }
}
