using System.Text.Json.Serialization;

namespace GaleLb.Api;

[MayLack(nameof(TableDigest), nameof(AgeMs))]
public sealed record EventsDocument : AnswerDocument
{
    /// <summary>The cluster whose log the indexes belong to. A new cluster has another id, also if a backup was restored into it.</summary>
    public string ClusterId { get; set; } = "";

    /// <summary>The number of events that match the filters, also those outside of offset and limit.</summary>
    public int Total { get; set; }

    public IReadOnlyList<EventDocument> Events { get; set; } = [];
}

public sealed record EventDocument
{
    public ulong Index { get; set; }

    /// <summary>The replicated time of the event, in ms.</summary>
    public long LogTimeMs { get; set; }

    /// <summary>The wall-clock time of the event, for display.</summary>
    public DateTimeOffset? Time { get; set; }
    public string Kind { get; set; } = "";
    public string Subject { get; set; } = "";

    /// <summary>Who caused the event, such as the caller of a write request.</summary>
    public string Origin { get; set; } = "";

    /// <summary>
    /// The machine of the origin: the IP of a remote caller, or else the IP:PORT of the replica that has taken the request, read the file
    /// or made the decision. Absent for elections and other events of the log itself, and for decisions of releases up to 0.5.0.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Machine { get; set; }

    /// <summary>The name of the caller's token, if galectl tokens has created it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Token { get; set; }
    public string Cause { get; set; } = "";

    /// <summary>The whole event as a sentence for people. Its wording can change in any release.</summary>
    public string Text { get; set; } = "";

    /// <summary>Whether people need not see the event, such as a leader_elected that was no election.</summary>
    public bool Routine { get; set; }
}
