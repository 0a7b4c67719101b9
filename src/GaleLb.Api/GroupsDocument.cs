namespace GaleLb.Api;

public sealed record GroupsDocument : AnswerDocument
{
    public IReadOnlyList<GroupDocument> Groups { get; set; } = [];
}

/// <summary>An owner of services and nodes, with their names.</summary>
[MayLack(nameof(AppliedIndex), nameof(TableDigest), nameof(AgeMs))]
public sealed record GroupDocument : AnswerDocument
{
    public string Name { get; set; } = "";
    public IReadOnlyList<string> Services { get; set; } = [];

    /// <summary>Includes the nodes of its sources.</summary>
    public IReadOnlyList<string> Nodes { get; set; } = [];

    /// <summary>Its entries of nodes with host, dns or file.</summary>
    public IReadOnlyList<string> Sources { get; set; } = [];

    /// <summary>The identity of the controller that it is bound to; null if there is none.</summary>
    public string? Controller { get; set; }

    /// <summary>The log index of the last change of its definitions.</summary>
    public ulong Index { get; set; }
}

/// <summary>All that a group has. With the media type application/toml, the body is a file of [[services]] and [[nodes]] instead.</summary>
/// <param name="Services">Each with its name. Omitted fields have their defaults.</param>
/// <param name="Nodes">Each with its name.</param>
public sealed record GroupRequest(IReadOnlyList<ServiceRequest>? Services, IReadOnlyList<NodeRequest>? Nodes);
