using System.Text.Json.Serialization;

namespace GaleLb.Api;

/// <summary>All that is wrong, according to this replica and those that it reaches. It can be two seconds old.</summary>
public sealed record HealthDocument
{
    /// <summary>The worst severity above a note. Without one, it is unknown while this replica has no leader.</summary>
    [OneOf("ok", "risk", "outage", "unknown")]
    public string State { get; set; } = "";

    /// <summary>One line that says whether clients are served.</summary>
    public string Summary { get; set; } = "";

    /// <summary>The worst come first.</summary>
    public IReadOnlyList<FindingDocument> Findings { get; set; } = [];

    /// <summary>The number of further findings, beyond the limit of their replica.</summary>
    public int FindingsOmitted { get; set; }
}

/// <summary>Something that is wrong, or worth knowing.</summary>
public sealed record FindingDocument
{
    /// <summary>A stable name, such as <c>source_blocked</c>. The reference lists the codes.</summary>
    public string Code { get; set; } = "";

    /// <summary>outage: some clients fail. risk: an operator should act. note: it may be meant that way.</summary>
    [OneOf("outage", "risk", "note")]
    public string Severity { get; set; } = "";

    /// <summary>Null if the finding is not about one service.</summary>
    public string? Service { get; set; }

    /// <summary>Null if the finding is not about one node.</summary>
    public string? Node { get; set; }

    /// <summary>The address of the replica that has the finding; null if it holds for the whole cluster.</summary>
    public string? Replica { get; set; }

    /// <summary>What else the finding is about, such as an address or a file.</summary>
    public string? Subject { get; set; }

    /// <summary>All services of <c>nodes_unreached</c>, or all addresses of <c>address_conflict</c>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Subjects { get; set; }

    /// <summary>What was seen, the likely cause and the remedy.</summary>
    public string Message { get; set; } = "";

    /// <summary>What the message refers to.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public MentionsDocument? Mentions { get; set; }
}
