using System.Collections.Immutable;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>Reads the nodes of one source.</summary>
internal interface ISourceReader
{
    /// <summary>Returns null if the answer is not complete yet.</summary>
    /// <param name="present">The nodes of the source that the cluster uses.</param>
    /// <exception cref="SourceException">There is no usable answer.</exception>
    Task<SourceAnswer?> ReadAsync(ImmutableArray<NodeDefinition> present, CancellationToken stop);
}

/// <summary>The nodes that a source has.</summary>
/// <param name="ValidFor">When to read the source again.</param>
internal sealed record SourceAnswer(ImmutableArray<NodeDefinition> Nodes, TimeSpan ValidFor)
{
    /// <summary>Why a part of the source could not be read; null if all of it could.</summary>
    public string? Problem { get; init; }

    /// <summary>A warning although the nodes are complete. It raises no alert.</summary>
    public string? Remark { get; init; }
}

/// <summary>A source cannot be read, or has no usable answer.</summary>
internal sealed class SourceException(string message, Exception? cause = null) : Exception(message, cause)
{
    public static void ThrowIfTooMany(NodeSource source, int nodes)
    {
        if (nodes > NodeSource.NodesMax)
            throw new SourceException($"{source.Location} has {nodes} addresses; at most {NodeSource.NodesMax} are possible");
    }
}
