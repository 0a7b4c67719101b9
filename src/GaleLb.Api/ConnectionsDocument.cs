using System.Text.Json.Serialization;

namespace GaleLb.Api;

public sealed record ConnectionsDocument : AnswerDocument
{
    public int Count { get; set; }

    /// <summary>Whether the limit was reached. There may be more connections.</summary>
    public bool Truncated { get; set; }

    /// <summary>The services whose connections are never listed, and why; null if there are none.</summary>
    public string? Note { get; set; }
    public IReadOnlyList<ConnectionDocument> Connections { get; set; } = [];
}

public sealed record ConnectionDocument
{
    public string Protocol { get; set; } = "";
    public string Client { get; set; } = "";
    public string Service { get; set; } = "";

    /// <summary>The address and port that the replica uses towards the node.</summary>
    public string Source { get; set; } = "";
    public string Node { get; set; } = "";

    /// <summary>Null if the node is no longer in the forwarding table.</summary>
    public string? NodeName { get; set; }
    public string? ServiceName { get; set; }
    public string State { get; set; } = "";

    /// <summary>Absent if the connection is older than 48 days.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? AgeMs { get; set; }
    public long IdleMs { get; set; }
}
