using System.Text.Json.Serialization;

namespace GaleLb.Api;

// The JSON documents of the REST API use snake_case names, times in milliseconds and ids as text. gale-lb writes them, galectl reads them,
// and the OpenAPI document describes them. galectl ignores unknown fields and uses the defaults below for missing ones, so that the two can
// have different versions. The properties have setters, because generated readers set every init property and would overwrite the defaults.

/// <summary>Metadata of most responses. A document that is part of another one omits it.</summary>
public abstract record AnswerDocument
{
    /// <summary>The log index of the state that the response shows.</summary>
    [JsonPropertyOrder(-3), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ulong? AppliedIndex { get; set; }

    /// <summary>The digest of the forwarding table of that state. It is equal on all replicas at the same index.</summary>
    [JsonPropertyOrder(-2), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? TableDigest { get; set; }

    /// <summary>For how long the state can have been out of date, at most, in ms.</summary>
    [JsonPropertyOrder(-1), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? AgeMs { get; set; }

    /// <summary>The query parameters that had no effect, if there are any. The header Gale-Ignored names them too.</summary>
    [JsonPropertyOrder(-1), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Ignored { get; set; }
}
