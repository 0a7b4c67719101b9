using System.Text.Json.Serialization;

namespace GaleLb.Api;

public sealed record AddressesDocument : AnswerDocument
{
    public IReadOnlyList<AddressDocument> Addresses { get; set; } = [];

    /// <summary>The `failover_time` that is in force in the cluster.</summary>
    public long? FailoverTimeMs { get; set; }
}

/// <summary>
/// A service address, a floating address, or a NAT source address that moves. Without a holder, no replica uses it through `failover`. The
/// epoch is the log index of its assignment; a later holder has a higher one.
/// </summary>
public sealed record AddressDocument
{
    public string Address { get; set; } = "";
    public IReadOnlyList<string> Services { get; set; } = [];

    /// <summary>Of a floating address: the name of its section.</summary>
    public string? Floating { get; set; }

    /// <summary>Of a floating address: the results of the replicas that could hold it, as far as they answer.</summary>
    public IReadOnlyList<FloatingCheckDocument>? Checks { get; set; }

    /// <summary>Of a NAT source address: id of the replica that opens connections from it. Another holder only continues them.</summary>
    public string? SourceOf { get; set; }

    /// <summary>Id of the replica that the address is assigned to.</summary>
    public string? Holder { get; set; }
    public string? HolderAddress { get; set; }

    /// <summary>Id of the replica that is to take it over, while it is being moved.</summary>
    public string? Next { get; set; }
    public ulong? Epoch { get; set; }

    /// <summary>Why the holder got it: first, holder_lost, handed_over or moved.</summary>
    public string? Reason { get; set; }

    /// <summary>Whether the holder has reported since its assignment that it uses the address. Absent without a holder.</summary>
    public bool? IsTaken { get; set; }

    /// <summary>Whether the answering replica uses the address now.</summary>
    public bool IsHere { get; set; }

    /// <summary>
    /// True while the finding address_unserved applies to this service or floating address: no replica within reach answers for it,
    /// whatever holder the log names.
    /// </summary>
    public bool Unserved { get; set; }

    /// <summary>How long ago a client last began a connection to it. Absent if none has since the running replicas started.</summary>
    public long? LastClientAgoMs { get; set; }

    /// <summary>The last change; for If-Match.</summary>
    public ulong? Index { get; set; }
}

/// <summary>What the checks of a floating address say on one replica.</summary>
public sealed record FloatingCheckDocument
{
    /// <summary>The address of the replica.</summary>
    public string Replica { get; set; } = "";

    /// <summary>One of passes, fails, unknown, and standby: the server needs the address before it can be checked.</summary>
    public string Result { get; set; } = "";

    /// <summary>Why the replica does not pass, or what it still waits for.</summary>
    public string? Detail { get; set; }

    /// <summary>What the detail refers to.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public MentionsDocument? Mentions { get; set; }
}
