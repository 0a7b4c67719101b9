namespace GaleLb.DataPlane.Copies;

/// <summary>The node of an L2 or L3 flow. Buckets, hashes and the indexes of nodes are the same on all replicas.</summary>
/// <param name="Set">The bucket. Those of UDP follow those of TCP.</param>
/// <param name="Word">As in the map node_copies (bpf/flows/flow_nodes.h).</param>
/// <param name="ChangedAt">When it began, arrived or ended at the sender, by <see cref="IDirectCopier.Now"/>. Zero: unknown.</param>
/// <param name="IsCopy">The sender has it from another replica.</param>
public readonly record struct DirectFlow(int Set, ulong Word, uint ChangedAt, bool IsCopy = false)
{
    public const int Sets = 2 << 16;
}
