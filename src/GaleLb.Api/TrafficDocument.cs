namespace GaleLb.Api;

/// <summary>The traffic through all replicas, in rates per second.</summary>
public sealed record TrafficDocument
{
    public IReadOnlyList<TrafficReplicaDocument> Replicas { get; set; } = [];
    public TrafficHistoryDocument Connections { get; set; } = new();
    public TrafficHistoryDocument Packets { get; set; } = new();
    public TrafficHistoryDocument Bytes { get; set; } = new();

    /// <summary>Services and nodes without traffic may be missing.</summary>
    public IReadOnlyList<TrafficRatesDocument> Services { get; set; } = [];
    public IReadOnlyList<TrafficRatesDocument> Nodes { get; set; } = [];
}

public sealed record TrafficReplicaDocument
{
    public string Id { get; set; } = "";
    public string Address { get; set; } = "";

    /// <summary>Why the replica's current traffic is not included; null if it is.</summary>
    public string? Missing { get; set; }

    /// <summary>Null if the replica is missing, or forwards nothing.</summary>
    public CapacityDocument? Capacity { get; set; }
}

/// <summary>How much of its flow table and its source ports a replica uses. Half-open and ended flows do not count.</summary>
public sealed record CapacityDocument
{
    /// <summary>Open connections in the flow table, with the copies of other replicas' connections.</summary>
    public long Flows { get; set; }

    /// <summary>The value of established_flows.</summary>
    public long FlowsMax { get; set; }

    /// <summary>The five nodes with the largest share of used ports, the fullest first.</summary>
    public IReadOnlyList<SourcePortsDocument> SourcePorts { get; set; } = [];

    /// <summary>Whether the replica has lately refused connections for lack of either.</summary>
    public bool Refuses { get; set; }

    /// <summary>The warnings about both in the replica's status.</summary>
    public IReadOnlyList<string> Warnings { get; set; } = [];
}

/// <summary>The source ports towards the busiest port of a node.</summary>
public sealed record SourcePortsDocument
{
    public string Node { get; set; } = "";
    public long Used { get; set; }
    public long Ports { get; set; }
}

/// <summary>At most 60 averages each. The newest is last.</summary>
public sealed record TrafficHistoryDocument
{
    /// <summary>One for each 5 s.</summary>
    public IReadOnlyList<double> Recent { get; set; } = [];

    /// <summary>One for each minute.</summary>
    public IReadOnlyList<double> Hour { get; set; } = [];
}

/// <summary>Averages of the last 5 s.</summary>
public sealed record TrafficRatesDocument
{
    public string Name { get; set; } = "";
    public double Connections { get; set; }
    public double Packets { get; set; }
    public double Bytes { get; set; }

    /// <summary>New connections. Empty for nodes if there are more than 8.</summary>
    public TrafficHistoryDocument History { get; set; } = new();

    /// <summary>Null for nodes, and if no replica has reported totals.</summary>
    public ServiceTotalsDocument? Totals { get; set; }
}

/// <summary>The sums of the replicas' last known counters. A restart can lower them.</summary>
public sealed record ServiceTotalsDocument
{
    public ulong Connections { get; set; }

    /// <summary>L4 attempts that a replica has refused, as at a limit. Clients that are blocked or not allowed do not count.</summary>
    public ulong Refused { get; set; }

    /// <summary>Attempts that a node has refused. Replicas see them only with L4.</summary>
    public ulong Failed { get; set; }

    /// <summary>SYNs that clients have repeated, as when a node does not answer.</summary>
    public ulong Retries { get; set; }
}
