using System.Text.Json.Serialization;

namespace GaleLb.Api;

public sealed record NodesDocument : AnswerDocument
{
    /// <summary>The number of nodes that match the filters, also those outside of offset and limit.</summary>
    public int Total { get; set; }
    public IReadOnlyList<NodeDocument> Nodes { get; set; } = [];

    /// <summary>Present with open=true: the connections of each replica to all nodes, or why it is missing from the sums.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<ReplicaConnectionsDocument>? CountedBy { get; set; }

    /// <summary>Forgotten nodes that get no clients when they return, oldest first. Absent if there is none, and with filters.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<ForgottenNodeDocument>? Forgotten { get; set; }
}

/// <summary>A node that was silent for forget_after while it was drained or had the weight 0.</summary>
public sealed record ForgottenNodeDocument
{
    public string Id { get; set; } = "";

    /// <summary>Whether an operator has drained it.</summary>
    public bool Drained { get; set; }

    /// <summary>Whether an operator has set its weight to 0.</summary>
    public bool WeightZero { get; set; }
}

[MayLack(nameof(AppliedIndex), nameof(TableDigest), nameof(AgeMs))]
public sealed partial record NodeDocument : AnswerDocument
{
    public string Id { get; set; } = "";
    public string Address { get; set; } = "";
    public int Port { get; set; }

    /// <summary>The node's address in the other IP version. Absent if it has none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? SecondAddress { get; set; }

    /// <summary>The services that have not passed their check at second_address, and send no clients there.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? SecondNotServing { get; set; }

    /// <summary>Whether an operator defined the node, and the replicas check it. Other nodes run gale-node.</summary>
    public bool Defined { get; set; }
    public string State { get; set; } = "";

    /// <summary>Present and true while an operator has drained the node, also if it is down or blacklisted.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? Drained { get; set; }

    /// <summary>Whether the node is silent but still routable, because too many nodes became silent at once.</summary>
    public bool Suspect { get; set; }
    public int Weight { get; set; }

    /// <summary>Present while a command has set the weight: the weight of the node's definition, or that which it reports.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? OwnWeight { get; set; }

    /// <summary>The percentage of its weight that the node gets in services with the scheduler least_load.</summary>
    public int LoadShare { get; set; } = 100;

    /// <summary>How many connections each replica opens to the node at most; null for no limit.</summary>
    [KeyField("max_connections")] public long? MaxConnections { get; set; }

    /// <summary>The open connections to a node with such a limit, as the replica that answers counts them; null for other nodes.</summary>
    public long? OpenConnections { get; set; }

    /// <summary>Present with open=true: the open connections through all replicas that have answered, also with L2 and L3.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? ClusterOpenConnections { get; set; }

    /// <summary>As in the list of nodes. Present if this node alone was requested with open=true.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<ReplicaConnectionsDocument>? CountedBy { get; set; }

    /// <summary>Successful health checks in a row.</summary>
    public uint Passes { get; set; }

    /// <summary>Failures that count towards blacklisting.</summary>
    public uint Fails { get; set; }
    public long? LastHeartbeatMsAgo { get; set; }

    /// <summary>The replica that received the last heartbeat.</summary>
    public string? Replica { get; set; }
    public DateTimeOffset? BlacklistedUntil { get; set; }
    public long? BlacklistedMsLeft { get; set; }

    /// <summary>Why the node is down or blacklisted; <c>unused</c> for a defined node that no service lists.</summary>
    public string? Reason { get; set; }

    /// <summary>What the last failed health check found; null while all pass.</summary>
    public string? CheckFailure { get; set; }
    public IReadOnlyList<string> Services { get; set; } = [];

    /// <summary>Services whose check on the node fails. It gets no connections of these.</summary>
    public IReadOnlyList<string> NotServing { get; set; } = [];

    /// <summary>Services that the node asks to drain. It gets connections of them only while no other node can.</summary>
    public IReadOnlyList<string> DrainRequests { get; set; } = [];

    /// <summary>Services whose clients cannot reach the node. It gets connections of them only while no other node can.</summary>
    public IReadOnlyList<string> Bypassed { get; set; } = [];

    /// <summary>Whether the replica that answers knows the MAC address or route to the node.</summary>
    public bool Resolved { get; set; } = true;

    /// <summary>All connections that the replica that answers has opened to the node, also those that have ended.</summary>
    public ulong Connections { get; set; }
    public ulong Packets { get; set; }
    public ulong Bytes { get; set; }

    /// <summary>The traffic through all replicas; null unless the list was requested with rates=true.</summary>
    public NodeRatesDocument? Rates { get; set; }
    public ulong Index { get; set; }

    /// <summary>Services whose target_port takes precedence over this node's service_port.</summary>
    public string? Warning { get; set; }
}

/// <summary>Averages per second of the last 5 s.</summary>
public sealed record NodeRatesDocument
{
    public double Connections { get; set; }
    public double Packets { get; set; }
    public double Bytes { get; set; }
}

/// <summary>The changes that a stream of nodes sends after the complete list.</summary>
[MayLack(nameof(TableDigest))]
public sealed record NodeChangesDocument : AnswerDocument
{
    /// <summary>Nodes that are new or have changed since the previous message.</summary>
    public IReadOnlyList<NodeDocument> Nodes { get; set; } = [];

    /// <summary>Names of nodes that were removed or no longer match the filter.</summary>
    public IReadOnlyList<string> Removed { get; set; } = [];
}
