using System.Text.Json.Serialization;

namespace GaleLb.Api;

/// <summary>The parts of messages that a client may show in its own way. Each occurs in a message exactly as it is given here.</summary>
public sealed record MentionsDocument
{
    /// <summary>The suggested commands, which should stay in one line. They are for people, and may contain placeholders.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Commands { get; set; }

    /// <summary>Ids for which the address of that member can stand, wherever they occur. An id of no member has to stay.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? ReplicaIds { get; set; }

    /// <summary>The query parameters with which a refused request can be repeated.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<ParameterMentionDocument>? Parameters { get; set; }
}

public sealed record ParameterMentionDocument
{
    /// <summary>Such as force or consistency.</summary>
    public string Name { get; set; } = "";

    /// <summary>The words that suggest it, such as "set force" or "?consistency=local".</summary>
    public string Text { get; set; } = "";
}
