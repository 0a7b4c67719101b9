namespace GaleLb.Api;

/// <summary>What the instances of a group's controller have reported to the replicas in the last seconds.</summary>
public sealed record ControllerDocument
{
    /// <summary>"following" if an instance works, "failing" if none does, "silent" if reports have ended, or "unknown".</summary>
    public string State { get; set; } = "";

    /// <summary>The reason of one instance; null unless the state is "failing".</summary>
    public string? Problem { get; set; }

    /// <summary>The nodes that working instances report as "silent" or "cordoned".</summary>
    public IReadOnlyDictionary<string, string>? Nodes { get; set; }
}

/// <summary>The report of one instance of a controller.</summary>
/// <param name="Problem">Why it cannot follow its cluster, in at most 300 characters. Omitted if it can.</param>
/// <param name="Nodes">Up to 128 nodes of the group by name, each "silent" (its condition Ready is Unknown) or "cordoned".</param>
public sealed record ControllerRequest(string? Problem, IReadOnlyDictionary<string, string>? Nodes = null)
{
    public const int ProblemLengthMax = 300;
    public const int NodesMax = 128;
    public const string Silent = "silent";
    public const string Cordoned = "cordoned";
}
