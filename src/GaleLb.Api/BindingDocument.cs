namespace GaleLb.Api;

/// <summary>Which controller writes a group.</summary>
public sealed record BindingDocument : AnswerDocument
{
    /// <summary>Its identity; null if the group is not bound, or does not exist.</summary>
    public string? Controller { get; set; }
}

/// <summary>Binds a group to a controller.</summary>
/// <param name="Controller">Its identity, which gale-kube logs.</param>
public sealed record BindingRequest(string? Controller)
{
    /// <summary>The header with which a controller names its identity.</summary>
    public const string Header = "Gale-Controller";
}
