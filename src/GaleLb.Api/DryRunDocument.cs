using System.Text.Json.Serialization;

namespace GaleLb.Api;

/// <summary>What a write request would change. It is evaluated against the state at applied_index, which does not change.</summary>
[MayLack(nameof(TableDigest), nameof(AgeMs))]
public sealed record DryRunDocument : AnswerDocument
{
    public bool DryRun { get; set; }
    public string Outcome { get; set; } = "";

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Detail { get; set; }

    /// <summary>True if everything already is as requested.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? NoEffect { get; set; }
    public IReadOnlyList<ImpactDocument> Services { get; set; } = [];

    /// <summary>Present if the request applies a file, a group or a backup, or if it would take something from clients.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ChangesDocument? Report { get; set; }

    /// <summary>Present if the request claims addresses: what each claim has got, in the order of the request.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<ClaimDocument>? Addresses { get; set; }
}

/// <summary>Slots of one service's ring that move to another node.</summary>
public sealed record ImpactDocument
{
    /// <summary>The number of slots in the ring.</summary>
    public string Service { get; set; } = "";
    public int Slots { get; set; }

    /// <summary>The number of slots that move.</summary>
    public int Moved { get; set; }

    /// <summary>The part of all slots that moves, from 0 to 1.</summary>
    public double Share { get; set; }
    public IReadOnlyList<SlotMoveDocument> Moves { get; set; } = [];
    public string Summary { get; set; } = "";
}

/// <summary>The number of slots that move from one node to another. Null stands for no node: the ring is or becomes empty.</summary>
public sealed record SlotMoveDocument
{
    public string? From { get; set; }
    public string? To { get; set; }
    public int Slots { get; set; }
}
