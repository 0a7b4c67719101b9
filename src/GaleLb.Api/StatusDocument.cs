using System.Text.Json.Serialization;

namespace GaleLb.Api;

[MayLack(nameof(TableDigest))]
public sealed record StatusDocument : AnswerDocument
{
    public ReplicaDocument Replica { get; set; } = new();
    public RaftDocument Raft { get; set; } = new();
    public NodeCountsDocument Nodes { get; set; } = new();
    public DataPlaneDocument DataPlane { get; set; } = new();

    /// <summary>What this replica waits for, such as being added to a cluster.</summary>
    public string? Waiting { get; set; }

    public HealthDocument Health { get; set; } = new();

    /// <summary>The texts of some findings of this replica. Prefer health.</summary>
    public IReadOnlyList<string> Warnings { get; set; } = [];

    /// <summary>Those findings of health that say why clients fail, or would fail, although the checks pass.</summary>
    public IReadOnlyList<FindingDocument> Findings { get; set; } = [];

    /// <summary>The number of further findings. Each replica reports at most 100.</summary>
    public int FindingsOmitted { get; set; }

    /// <summary>What waiting and the messages of the data plane refer to. Each finding has its own.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public MentionsDocument? Mentions { get; set; }
}

public sealed record ReplicaDocument
{
    public string Id { get; set; } = "";
    public string Address { get; set; } = "";
    public string ClusterId { get; set; } = "";
    public string Version { get; set; } = "";
    public long UptimeMs { get; set; }

    /// <summary>The replica only votes: it forwards no packets.</summary>
    public bool Witness { get; set; }

    /// <summary>An operator has taken the replica out of service. It keeps its vote.</summary>
    public bool Drained { get; set; }

    /// <summary>The state version that is in force.</summary>
    public uint? StateVersion { get; set; }
}

public sealed record RaftDocument
{
    public string Role { get; set; } = "";
    public ulong Term { get; set; }
    public string? Leader { get; set; }
    public string? LeaderAddress { get; set; }
    public ulong CommitIndex { get; set; }
    public ulong AppliedIndex { get; set; }
    public ulong LastIndex { get; set; }
    public ulong SnapshotIndex { get; set; }

    /// <summary>The number of members, with witnesses and observers; 0 before this replica knows a cluster.</summary>
    public int Members { get; set; }

    /// <summary>How many of them this replica reaches, with itself.</summary>
    public int MembersReachable { get; set; }

    /// <summary>Whether this replica is in contact with a leader.</summary>
    public bool LeaderContact { get; set; } = true;

    /// <summary>
    /// in_doubt and incomplete: this replica's log may lack entries, because its disk was damaged. Its vote is restricted until the leader
    /// has repaired the log.
    /// </summary>
    [OneOf("complete", "in_doubt", "incomplete")]
    public string Log { get; set; } = "";

    /// <summary>The consensus engine.</summary>
    [OneOf("dotnext")]
    public string Engine { get; set; } = "";
}

public sealed record NodeCountsDocument
{
    public int Total { get; set; }
    public int Routable { get; set; }
    public int Probing { get; set; }
    public int Draining { get; set; }
    public int Blacklisted { get; set; }
    public int Down { get; set; }
    public int Suspect { get; set; }

    /// <summary>Routable nodes that fail the check of one of their services.</summary>
    public int Failing { get; set; }

    /// <summary>How many of the failing nodes only have another role, as the standby of a database has.</summary>
    public int FailingByRole { get; set; }

    /// <summary>How many of the nodes that are down only have another role.</summary>
    public int DownByRole { get; set; }
}

public sealed record DataPlaneDocument
{
    public bool Attached { get; set; }
    public string Mode { get; set; } = "";

    /// <summary>The log index of the forwarding table that the kernel uses.</summary>
    public ulong AppliedIndex { get; set; }
    public string TableDigest { get; set; } = "";
    public IReadOnlyList<InterfaceDocument> Interfaces { get; set; } = [];

    /// <summary>Nodes to which this replica knows no path; at most 100 of them.</summary>
    public IReadOnlyList<string> UnresolvedNodes { get; set; } = [];

    /// <summary>The number of all such nodes.</summary>
    public int UnresolvedCount { get; set; }

    /// <summary>Whether nodes and containers can be on this machine. Moving addresses are then on no interface.</summary>
    public bool SharedMachines { get; set; }

    /// <summary>The addresses from which nodes on this machine get this replica's L4 connections. Empty without such nodes.</summary>
    public IReadOnlyList<string> LocalSources { get; set; } = [];
    public string? Error { get; set; }
}

public sealed record InterfaceDocument
{
    public string Name { get; set; } = "";
    public string Side { get; set; } = "";
    public string Mode { get; set; } = "";

    /// <summary>Why the programs are attached in this mode; null for an interface that only nodes use.</summary>
    public string? Reason { get; set; }

    /// <summary>The interface is switched off, has no carrier, or was deleted.</summary>
    public bool Down { get; set; }

    /// <summary>The subnets of the interface, such as 10.0.0.0/24. L2 reaches the nodes in those of the private side.</summary>
    public IReadOnlyList<string> Networks { get; set; } = [];
}
