namespace GaleLb.Api;

public sealed record TokensDocument : AnswerDocument
{
    public IReadOnlyList<TokenDocument> Tokens { get; set; } = [];
}

/// <summary>A token of the cluster, without its secret.</summary>
public sealed record TokenDocument
{
    public string Name { get; set; } = "";

    /// <summary>"node", "reader", "operator", "join", or "group:NAME" with its options.</summary>
    public string Role { get; set; } = "";

    /// <summary>The id of the cluster key with which the token works.</summary>
    public string Key { get; set; } = "";

    /// <summary>The nodes that are connected with it to the replicas that can be reached.</summary>
    public long Nodes { get; set; }
}

/// <param name="Name">Identifies the token in lists and events.</param>
/// <param name="Role">"node", "reader", "operator", or "group:NAME" with the options of api_token_file.</param>
public sealed record TokenRequest(string? Name, string? Role);
