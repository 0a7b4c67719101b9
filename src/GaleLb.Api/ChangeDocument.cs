using System.Text.Json.Serialization;

namespace GaleLb.Api;

/// <summary>A service, node or source that a request adds, changes or removes, or a change of [node_health].</summary>
public sealed record ChangeDocument
{
    [OneOf("added", "changed", "removed")]
    public string Action { get; set; } = "";

    [OneOf("service", "node", "source", "pool", "floating", "node_health")]
    public string Kind { get; set; } = "";

    /// <summary>Empty for node_health.</summary>
    public string Name { get; set; } = "";
    public IReadOnlyList<KeyChangeDocument> Keys { get; set; } = [];

    /// <summary>The change as a line of text.</summary>
    public string Summary { get; set; } = "";
}

/// <summary>A key with its values as a file has them. Null stands for the default.</summary>
public sealed record KeyChangeDocument
{
    public string Key { get; set; } = "";
    public string? From { get; set; }
    public string? To { get; set; }
}

/// <summary>What a request that applies many definitions changes.</summary>
public sealed record ChangesDocument
{
    /// <summary>Null if the replica no longer has the state before the change, as for a request that is repeated late.</summary>
    public IReadOnlyList<ChangeDocument>? Changes { get; set; }

    /// <summary>Lines about renames, the weights that apply, changed writers, shorter idle timeouts and shared machines.</summary>
    public IReadOnlyList<string> Notes { get; set; } = [];

    /// <summary>Of a group: the services and nodes that were not taken. Their former definitions stay.</summary>
    public IReadOnlyList<RejectionDocument> Rejected { get; set; } = [];

    /// <summary>Valid settings that are probably mistakes.</summary>
    public IReadOnlyList<string> Warnings { get; set; } = [];

    /// <summary>The keys that are not applied: they differ from those that the answering replica runs with, and need a restart.</summary>
    public IReadOnlyList<string> NeedsRestart { get; set; } = [];

    /// <summary>Of a dry run: the open connections that would end, by their present names. With L4, those of this replica.</summary>
    public IReadOnlyList<EndingDocument> Ending { get; set; } = [];

    /// <summary>Of a dry run of a file or group: the weights, drains and bans of commands that would stay although it has none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<OverrideDocument>? Overrides { get; set; }
}

/// <summary>What a command has set for a node in place of its definition.</summary>
public sealed record OverrideDocument
{
    public string Node { get; set; } = "";

    [OneOf("weight", "drain", "ban")]
    public string Kind { get; set; } = "";

    /// <summary>The difference as a line of text.</summary>
    public string Summary { get; set; } = "";
}

public sealed record RejectionDocument
{
    public const string UnassignedAddress = "unassigned_address";

    /// <summary>The key, such as "services.web.port".</summary>
    public string Field { get; set; } = "";
    public string Detail { get; set; } = "";

    /// <summary>unassigned_address if the token needs addresses that the group has claimed; absent for other reasons.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Code { get; set; }
}

/// <summary>The connections of a service to a node.</summary>
public sealed record EndingDocument
{
    public string Service { get; set; } = "";
    public string Node { get; set; } = "";
    public int Connections { get; set; }

    /// <summary>Present and true with L2 and L3, whose connections cannot be counted by service. Their number is then 0.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? Uncounted { get; set; }
}
