namespace GaleLb.Api;

public sealed record BlocksDocument : AnswerDocument
{
    /// <summary>The number of ranges that match the filters, also those outside of offset and limit.</summary>
    public int Total { get; set; }
    public IReadOnlyList<BlockDocument> Blocks { get; set; } = [];

    /// <summary>The replicas that were asked for their dropped packets. Empty if no range is listed.</summary>
    public IReadOnlyList<CountingReplicaDocument> CountedBy { get; set; } = [];
}

public sealed record CountingReplicaDocument
{
    public string Address { get; set; } = "";

    /// <summary>Why the sums lack this replica; null if they have it.</summary>
    public string? Missing { get; set; }
}

/// <summary>A range of client addresses whose packets are dropped. Without times, it stays blocked until an operator unblocks it.</summary>
public sealed record BlockDocument
{
    public string Cidr { get; set; } = "";
    public string Reason { get; set; } = "";
    public long? MsLeft { get; set; }
    public DateTimeOffset? Until { get; set; }

    /// <summary>Packets that the replica that answers has dropped.</summary>
    public ulong Packets { get; set; }

    /// <summary>Bytes that the replica that answers has dropped.</summary>
    public ulong Bytes { get; set; }

    /// <summary>Packets that all replicas have dropped, as far as they answer.</summary>
    public ulong ClusterPackets { get; set; }

    /// <summary>Bytes that all replicas have dropped, as far as they answer.</summary>
    public ulong ClusterBytes { get; set; }

    /// <summary>The log index of the last change.</summary>
    public ulong Index { get; set; }
}
