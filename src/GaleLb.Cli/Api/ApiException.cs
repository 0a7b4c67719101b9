using GaleLb.Api;

namespace GaleLb.Cli.Api;

/// <summary>A request failed without an answer or was refused. The message is for the user.</summary>
internal sealed class ApiException(string message) : Exception(message)
{
    /// <summary>The refusal of a replica; null if there is none.</summary>
    public ProblemDocument? Problem { get; init; }
}
