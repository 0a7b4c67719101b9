using System.Collections.Immutable;
using System.Runtime.InteropServices;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.State.Scheduling;

/// <summary>A ring whose slots are the turns of the nodes in their order.</summary>
public sealed class RoundRobinScheduler : SchedulerKind
{
    public override string Name => "round_robin";

    public override string Help => "in turns, by weight";

    public override uint StateVersionMin => StateVersions.Turns;

    public override RingLookup Lookup => RingLookup.Turns;

    private protected override ImmutableArray<NodeIndex> FillRing(ulong hashSeed, NodeRecord[] nodes, Func<NodeRecord, uint> weightOf) =>
        Turns([.. WeightsOf(nodes, weightOf).Where(node => node.Weight > 0)]);

    /// <summary>Turn k of a node is due at (k + ½) / weight. So the turns of a light node fall between those of a heavy one.</summary>
    /// <param name="nodes">At least one, each with a weight. Their order decides among turns that are due together.</param>
    public static ImmutableArray<NodeIndex> Turns(ImmutableArray<RingWeight> nodes)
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
