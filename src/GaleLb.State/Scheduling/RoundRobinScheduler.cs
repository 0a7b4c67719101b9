using System.Collections.Immutable;
using System.Runtime.InteropServices;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Scheduling;

/// <summary>A ring whose slots are the turns of the nodes in their order.</summary>
public sealed class RoundRobinScheduler : SchedulerKind
{
    public override string Name => "round_robin";

    public override string Help => "in turns, by weight";

    public override uint StateVersionMin => StateVersions.Turns;

    public override RingLookup Lookup => RingLookup.Turns;

    public override string Explanation => "Each new connection (round_robin) takes the next slot of the ring.";

    internal override (string Field, string Message)? Check(ServiceDefinition service) => service.Hash == HashPolicy.Source
        ? ("hash", "\"round_robin\" uses no hash; expected persistence to keep clients with their node, or another scheduler")
        : null;

    internal override RingRow BuildRing(RingId id, ulong hashSeed, NodeRecord[] nodes, Func<NodeRecord, uint> weightOf) =>
        new(id, Turns([.. WeightsOf(nodes, weightOf).Where(node => node.Weight > 0)]));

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
