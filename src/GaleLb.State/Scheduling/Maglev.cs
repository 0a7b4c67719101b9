using System.Collections.Immutable;
using System.IO.Hashing;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.State.Scheduling;

/// <summary>
/// The order in which a node takes slots: from <paramref name="Offset"/> in steps of <paramref name="Skip"/>, modulo the number of slots.
/// </summary>
public readonly record struct MaglevPermutation(uint Offset, uint Skip);

/// <summary>A node as input of a ring. With weight 0, it gets no slot.</summary>
public readonly record struct MaglevNode(NodeIndex Index, MaglevPermutation Permutation, uint Weight);

/// <summary>
/// The consistent hash of Eisenbud et al., "Maglev: A Fast and Reliable Software Network Load Balancer" (NSDI 2016, §3.4). Nodes take
/// turns, and each takes the next free slot of its own permutation. Weights are integers and determine the number of turns. The node with
/// the highest weight takes one in every round. The others take one whenever their accumulated weight reaches the highest weight.
/// </summary>
public static class Maglev
{
    /// <summary>
    /// Above this number of visits (rounds times nodes), a priority queue determines the next turn instead of visiting all nodes in each
    /// round.
    /// </summary>
    private const long VisitsMax = 1 << 21;

    /// <summary>Returns the permutation of a node. It depends only on the node's name and the seed, not on its index.</summary>
    public static MaglevPermutation Permutation(string name, ulong hashSeed, int slots = ForwardingTable.RingSlots)
    {
        Span<byte> bytes = stackalloc byte[NameRules.NodeNameMax * 3];
        bytes = bytes[..Encoding.UTF8.GetBytes(name, bytes)];
        ulong offset = XxHash64.HashToUInt64(bytes, unchecked((long)hashSeed));
        ulong skip = XxHash64.HashToUInt64(bytes, unchecked((long)~hashSeed));
        return new MaglevPermutation((uint)(offset % (ulong)slots), (uint)((skip % (ulong)(slots - 1)) + 1));
    }

    /// <summary>
    /// Builds the ring of <paramref name="nodes"/>, which must be in ordinal order of their names, with weights from
    /// <paramref name="weightOf"/>.
    /// </summary>
    public static ImmutableArray<NodeIndex> Build(ulong hashSeed, IEnumerable<NodeRecord> nodes, Func<NodeRecord, uint> weightOf)
    {
        List<MaglevNode> turns = [.. nodes.Select(
            node => new MaglevNode(node.Place!.Index, Permutation(node.Name, hashSeed), weightOf(node)))];
        return Build(CollectionsMarshal.AsSpan(turns));
    }

    /// <summary>
    /// Builds the ring of <paramref name="nodes"/>. Their order matters: pass them in ordinal order of their names.
    /// <paramref name="slots"/> must be a prime number. Returns an empty ring if no node has a weight.
    /// </summary>
    public static ImmutableArray<NodeIndex> Build(ReadOnlySpan<MaglevNode> nodes, int slots = ForwardingTable.RingSlots)
    {
        MaglevNode[] weighty = [.. nodes];
        weighty = Array.FindAll(weighty, n => n.Weight > 0);
        if (weighty.Length == 0)
            return [];
        if (weighty is [MaglevNode only])
            return ImmutableCollectionsMarshal.AsImmutableArray(Enumerable.Repeat(only.Index, slots).ToArray());
        uint heaviest = 0;
        ulong total = 0;
        foreach (MaglevNode node in weighty)
        {
            heaviest = Math.Max(heaviest, node.Weight);
            total += node.Weight;
        }

        ulong rounds = (((ulong)slots * heaviest) / total) + 1;
        MaglevSlots ring = new(weighty, slots);
        if (rounds * (ulong)weighty.Length <= VisitsMax)
            TakeTurnsByRound(ring, weighty, heaviest);
        else
            TakeTurnsByQueue(ring, weighty, heaviest);
        return ring.ToImmutable();
    }

    // Builds a ring with hundreds of thousands of steps in one call, so the JIT must optimize it at once.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void TakeTurnsByRound(MaglevSlots ring, MaglevNode[] nodes, uint heaviest)
    {
        uint[] credit = new uint[nodes.Length];
        while (true)
        {
            for (int i = 0; i < nodes.Length; i++)
            {
                uint sum = credit[i] + nodes[i].Weight;
                if (sum < heaviest)
                {
                    credit[i] = sum;
                    continue;
                }

                credit[i] = sum - heaviest;
                if (!ring.TakeTurn(i))
                    return;
            }
        }
    }

    /// <summary>
    /// Takes the same turns in the same order, but faster if there are many light nodes and a heavy one. The queue is ordered by round,
    /// then by node.
    /// </summary>
    private static void TakeTurnsByQueue(MaglevSlots ring, MaglevNode[] nodes, uint heaviest)
    {
        PriorityQueue<int, ulong> queue = new(nodes.Length);
        ulong[] turns = new ulong[nodes.Length];
        for (int i = 0; i < nodes.Length; i++)
            queue.Enqueue(i, Due(i));
        while (queue.TryPeek(out int node, out _) && ring.TakeTurn(node))
            queue.DequeueEnqueue(node, Due(node));

        // Turn k of a node with weight w is in the first round r with r·w ≥ k·heaviest.
        ulong Due(int i)
        {
            turns[i]++;
            ulong round = ((turns[i] * heaviest) + nodes[i].Weight - 1) / nodes[i].Weight;
            return (round << 16) | (uint)i;
        }
    }
}
