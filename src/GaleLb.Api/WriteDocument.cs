using System.Text.Json.Serialization;

namespace GaleLb.Api;

/// <summary>The result of a write request that was carried out. The lists of replicas are present only with wait=applied.</summary>
public sealed record WriteDocument
{
    /// <summary>The log index of the change.</summary>
    public ulong Index { get; set; }
    public string Outcome { get; set; } = "";

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Detail { get; set; }

    /// <summary>True if everything already was as requested. Needs state version 12.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? NoEffect { get; set; }

    /// <summary>What the detail refers to.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public MentionsDocument? Mentions { get; set; }

    /// <summary>Addresses of the replicas whose kernels use the change.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? AppliedOn { get; set; }

    /// <summary>Addresses of the replicas whose kernels are not known to use the change.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Missing { get; set; }

    /// <summary>Addresses of those missing replicas that could not be reached.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Unreachable { get; set; }

    /// <summary>Present if the request applies a file or a group.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ChangesDocument? Report { get; set; }

    /// <summary>A sentence for each service that keeps its former check and port, because no node has passed the new ones.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Pending { get; set; }

    /// <summary>Present if the request creates a token. It cannot be shown again.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Token { get; set; }

    /// <summary>Present if the request claims addresses: what each claim has got, in the order of the request.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<ClaimDocument>? Addresses { get; set; }
}
