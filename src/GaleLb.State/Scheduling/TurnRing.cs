using System.Collections.Immutable;
using System.Runtime.InteropServices;
using GaleLb.State.Forwarding;

namespace GaleLb.State.Scheduling;

/// <summary>The ring of round_robin, whose slots are the turns of the nodes in their order.</summary>
public static class TurnRing
{
    /// <summary>Turn k of a node is due at (k + ½) / weight. So the turns of a light node fall between those of a heavy one.</summary>
    /// <param name="nodes">At least one, each with a weight. Their order decides among turns that are due together.</param>
    public static ImmutableArray<NodeIndex> Build(ImmutableArray<RingWeight> nodes)
    {
        ulong[] turns = new ulong[nodes.Length];
        PriorityQueue<int, (ulong Time, int Node)> queue = new(Enumerable.Range(0, nodes.Length).Select(node => (node, Due(node))));
        NodeIndex[] slots = new NodeIndex[ForwardingTable.RingSlots];
        foreach (ref NodeIndex slot in slots.AsSpan())
        {
            int next = queue.Peek();
            slot = nodes[next].Node;
            queue.DequeueEnqueue(next, Due(next));
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(slots);

        (ulong Time, int Node) Due(int node) => ((((2 * turns[node]++) + 1) << 40) / nodes[node].Weight, node);
    }
}
