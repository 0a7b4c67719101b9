using System.Collections.Immutable;
using GaleLb.State.Keys;

namespace GaleLb.State.Nodes;

/// <summary>What can be set for any node, whether it reports itself, is defined, or comes from a source.</summary>
/// <param name="Port">The port on which the node serves; 0 for the target port of each service.</param>
/// <param name="Weight">From 0 to <see cref="NodeDescription.WeightMax"/>.</param>
/// <param name="Services">The names of the node's services in ordinal order; empty for all services.</param>
public record NodeParameters(ushort Port, ushort Weight, ImmutableArray<string> Services)
{
    /// <summary>How many connections each replica opens to the node at most; 0 for no limit.</summary>
    public uint MaxConnections { get; init; }

    /// <summary>Whether the node names a service, or names none.</summary>
    public bool Offers(string service) => Services.IsEmpty || Services.BinarySearch(service, StringComparer.Ordinal) >= 0;

    /// <summary>Returns another node with these parameters.</summary>
    public T CopyTo<T>(T node)
        where T : NodeParameters
    {
        foreach (Key<NodeParameters> key in NodeKeys.Parameters.Stored)
        {
            if (!key.IsSameIn(this, node))
                node = (T)key.With(node, key.ValueIn(this));
        }

        return node;
    }
}
