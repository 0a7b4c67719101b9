using System.Text.Json.Serialization;

namespace GaleLb.Api;

[MayLack(nameof(TableDigest))]
public sealed record ClusterDocument : AnswerDocument
{
    public string ClusterId { get; set; } = "";
    public string? Leader { get; set; }
    public ulong Term { get; set; }
    public IReadOnlyList<MemberDocument> Members { get; set; } = [];

    /// <summary>Replicas that are not members yet and wait to be added.</summary>
    public IReadOnlyList<NonMemberDocument> Waiting { get; set; } = [];

    /// <summary>Replicas that the cluster refuses.</summary>
    public IReadOnlyList<NonMemberDocument> Refused { get; set; } = [];

    /// <summary>Why this replica still waits for the cluster to be created; null if it does not.</summary>
    public string? Founding { get; set; }

    /// <summary>How to go on, if this replica reaches too few voters; otherwise null.</summary>
    public string? NoQuorum { get; set; }

    /// <summary>Why this replica has no leader, if that is not for want of voters; otherwise null.</summary>
    public string? NoLeader { get; set; }

    /// <summary>Whether replicas at the same log index have the same forwarding table.</summary>
    public bool DigestsAgree { get; set; } = true;

    /// <summary>What the obstacles, reasons and advice in this document refer to.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public MentionsDocument? Mentions { get; set; }
}

public sealed record MemberDocument
{
    public string Id { get; set; } = "";
    public string Address { get; set; } = "";
    public string Role { get; set; } = "";

    /// <summary>A placeholder for a configured address from which no replica has joined yet.</summary>
    public bool Vacant { get; set; }

    /// <summary>The member only votes: it forwards no packets.</summary>
    public bool Witness { get; set; }

    /// <summary>An operator has taken the replica out of service. It keeps its vote.</summary>
    public bool Drained { get; set; }
    public bool Reachable { get; set; }

    /// <summary>Why the replica that answers cannot talk to a member that runs; otherwise null.</summary>
    public string? Obstacle { get; set; }

    /// <summary>The last log index that the member has stored, as far as the replica that answers knows.</summary>
    public ulong? MatchIndex { get; set; }
    public string? ConfigDigest { get; set; }
    public ulong? AppliedIndex { get; set; }
    public string? TableDigest { get; set; }
    public string? ApiAddress { get; set; }
    public string? Version { get; set; }
    public IReadOnlyList<DifferenceDocument> Differences { get; set; } = [];
}

/// <summary>A replica that is not a member: it waits to be added, or it is refused.</summary>
public sealed record NonMemberDocument
{
    /// <summary>Empty for a caller whose address this replica does not know.</summary>
    public string Id { get; set; } = "";
    public string Address { get; set; } = "";
    public string Reason { get; set; } = "";
    public IReadOnlyList<DifferenceDocument> Differences { get; set; } = [];
}

/// <summary>A setting that differs between replicas.</summary>
public sealed record DifferenceDocument
{
    public string Key { get; set; } = "";

    /// <summary>
    /// cluster: the setting in the log. here: the setting in the file of the replica that answers; used if its log is behind or empty, or
    /// if the cluster rejects its file.
    /// </summary>
    [OneOf("cluster", "here")]
    public string ComparedWith { get; set; } = "cluster";

    /// <summary>The value in the log; null if it is not set there, or if compared_with is here.</summary>
    public string? Cluster { get; set; }

    /// <summary>The value in the file of the replica that answers; null if it is not set there, or if compared_with is cluster.</summary>
    public string? Here { get; set; }

    /// <summary>The value in the file of the replica that this document describes; null if it is not set there.</summary>
    public string? Replica { get; set; }
}
