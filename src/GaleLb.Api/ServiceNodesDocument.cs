using System.Text.Json.Serialization;

namespace GaleLb.Api;

/// <summary>The nodes of one service.</summary>
public sealed record ServiceNodesDocument : AnswerDocument
{
    public string Service { get; set; } = "";

    /// <summary>The number of nodes that match the filters, also those outside of offset and limit.</summary>
    public int Total { get; set; }

    /// <summary>The number of the service's nodes in each state that occurs, regardless of the filters.</summary>
    public IReadOnlyList<StateCountDocument> States { get; set; } = [];

    /// <summary>Of a TCP service with L2 or L3: the sum over its nodes. Otherwise null.</summary>
    public DirectConnectionsDocument? DirectConnections { get; set; }

    /// <summary>Through all replicas that have answered; null with L2 and L3, whose connections replicas do not track.</summary>
    public long? OpenConnections { get; set; }
    public IReadOnlyList<ReplicaConnectionsDocument> Replicas { get; set; } = [];
    public IReadOnlyList<ServiceNodeDocument> Nodes { get; set; } = [];

    /// <summary>Those findings of the status that are about this service.</summary>
    public IReadOnlyList<FindingDocument> Findings { get; set; } = [];
}

/// <summary>Open TCP connections with L2 and L3. Replicas know their nodes, but not their services.</summary>
public sealed record DirectConnectionsDocument
{
    public long Open { get; set; }

    /// <summary>Whether some of them may belong to other services.</summary>
    public bool Shared { get; set; }
}

public sealed record StateCountDocument
{
    public string State { get; set; } = "";
    public int Nodes { get; set; }
}

public sealed record ServiceNodeDocument
{
    public string Id { get; set; } = "";

    /// <summary>The address and port at which the node gets connections of this service.</summary>
    public string Address { get; set; } = "";

    /// <summary>Whether the replicas check the node. Other nodes run gale-node and check themselves.</summary>
    public bool Defined { get; set; }

    /// <summary>
    /// The state in this service. active and starting nodes get new connections. standby: it could, but others have precedence. failing:
    /// it is bypassed, or fails the check of this service and passes that of another. checking: its first results are awaited. absent: the
    /// service lists a node that does not exist or is only for other services. Elsewhere, active and checking are routable and probing.
    /// </summary>
    [OneOf("active", "starting", "standby", "checking", "draining", "failing", "down", "blacklisted", "absent")]
    public string State { get; set; } = "";

    /// <summary>Returns the word that text for people has for a state. Two states have other names in this document.</summary>
    public static string WordFor(string state) => state switch { "active" => "routable", "checking" => "probing", _ => state };

    /// <summary>Present and true while an operator has drained the node, also if it is down or blacklisted.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? Drained { get; set; }

    /// <summary>Why the node has this state; null if there is nothing to add.</summary>
    public string? Reason { get; set; }
    public bool Backup { get; set; }

    /// <summary>The weight in this service.</summary>
    public int Weight { get; set; }

    /// <summary>The node's part of the ring, from 0 to 1.</summary>
    public double Share { get; set; }

    /// <summary>Of this service, through all replicas that have answered; null with L2 and L3.</summary>
    public long? OpenConnections { get; set; }

    /// <summary>Of a TCP service with L2 or L3: the node's open connections of all such services. Otherwise null.</summary>
    public DirectConnectionsDocument? DirectConnections { get; set; }

    /// <summary>For how long the node has been down, blacklisted or failing; null in other states, and if that is not known.</summary>
    public long? DownForMs { get; set; }

    /// <summary>The last check of each replica that has a result. Empty for nodes that check themselves.</summary>
    public IReadOnlyList<LastCheckDocument> Checks { get; set; } = [];
}

public sealed record LastCheckDocument
{
    /// <summary>The address of the replica.</summary>
    public string Replica { get; set; } = "";

    /// <summary>failed: the node has answered, but not as expected. unreached: nothing has answered.</summary>
    [OneOf("passed", "failed", "unreached", "draining")]
    public string Outcome { get; set; } = "";

    /// <summary>What the check has found; null if it has passed.</summary>
    public string? Detail { get; set; }
}
