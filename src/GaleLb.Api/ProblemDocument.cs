using System.Text.Json.Serialization;

namespace GaleLb.Api;

public sealed record ProblemDocument
{
    /// <summary>Stands for the name of the file in the position of an error, as in "body:3:5". Clients replace it.</summary>
    public const string BodyName = "body";

    public string Type { get; set; } = "";
    public string Title { get; set; } = "";
    public int Status { get; set; }
    public string Detail { get; set; } = "";

    /// <summary>The field or parameter that is wrong.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Field { get; set; }

    /// <summary>With status 410: the oldest log index that is still available.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ulong? OldestIndex { get; set; }

    /// <summary>What the detail refers to.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public MentionsDocument? Mentions { get; set; }
}
