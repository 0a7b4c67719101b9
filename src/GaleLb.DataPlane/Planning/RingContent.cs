using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Planning;

/// <summary>
/// What the planner needs to know of a ring. A ring has 128 KiB, and an unchanged one is the same array in the next table, so each array is
/// read only once. Two contents are equal if their slots are.
/// </summary>
internal sealed class RingContent : IEquatable<RingContent>
{
    private static readonly ConditionalWeakTable<NodeIndex[], RingContent> Known = [];

    private readonly int _hash;
    private NodeIndex[] _slots;
    private NodeIndex[]? _nodes;

    private RingContent(NodeIndex[] slots)
    {
        _slots = slots;
        // FNV-1a over 64-bit words.
        ulong hash = 14695981039346656037;
        foreach (ulong word in MemoryMarshal.Cast<NodeIndex, ulong>(slots))
            hash = (hash ^ word) * 1099511628211;
        _hash = hash.GetHashCode();
    }

    /// <summary>Each node of the ring, once.</summary>
    public ReadOnlySpan<NodeIndex> Nodes => _nodes ??= Distinct(_slots);

    public static RingContent Of(ImmutableArray<NodeIndex> slots) =>
        Known.GetValue(ImmutableCollectionsMarshal.AsArray(slots)!, static array => new RingContent(array));

    public bool Equals(RingContent? other)
    {
        if (other is null)
            return false;
        if (ReferenceEquals(_slots, other._slots))
            return true;
        if (!MemoryMarshal.AsBytes<NodeIndex>(_slots).SequenceEqual(MemoryMarshal.AsBytes<NodeIndex>(other._slots)))
            return false;
        // A ring that was read from the kernel meets its equal in every table. From now on, the references decide.
        _slots = other._slots;
        return true;
    }

    public override bool Equals(object? obj) => Equals(obj as RingContent);

    public override int GetHashCode() => _hash;

    private static NodeIndex[] Distinct(NodeIndex[] slots)
    {
        bool[] seen = new bool[ushort.MaxValue + 1];
        List<NodeIndex> nodes = [];
        foreach (NodeIndex node in slots)
        {
            if (!seen[node.Value])
                nodes.Add(node);
            seen[node.Value] = true;
        }

        return [.. nodes];
    }
}
