namespace GaleLb.State.Nodes;

/// <summary>The number of nodes in each state. It is updated with every change.</summary>
public readonly record struct NodeTally(
    int Total, int Probing, int Routable, int Draining, int Blacklisted, int Down, int Suspect, int InRing)
{
    /// <summary>The routable nodes that fail the check of one of their services.</summary>
    public int Failing { get; init; }

    /// <summary>The nodes that are down because their gale-node or server has stopped in order.</summary>
    public int Stopped { get; init; }

    /// <summary>The suspects in the rings that are <see cref="NodeRecord.IsSpared"/>.</summary>
    public int Spared { get; init; }

    internal NodeTally With(NodeRecord? removed, NodeRecord? added)
    {
        NodeTally tally = this;
        if (removed is not null)
            tally = tally.Count(removed, -1);
        return added is null ? tally : tally.Count(added, 1);
    }

    private NodeTally Count(NodeRecord node, int by) => this with
    {
        Total = Total + by,
        Probing = Probing + (node.State == NodeState.Probing ? by : 0),
        Routable = Routable + (node.State == NodeState.Routable ? by : 0),
        Draining = Draining + (node.State == NodeState.Draining ? by : 0),
        Blacklisted = Blacklisted + (node.State == NodeState.Blacklisted ? by : 0),
        Down = Down + (node.State == NodeState.Down ? by : 0),
        Suspect = Suspect + (node.IsSuspect ? by : 0),
        Failing = Failing + (node.IsFailing ? by : 0),
        Stopped = Stopped + (node.HasStopped ? by : 0),
        Spared = Spared + (node is { IsSpared: true, InRing: true } ? by : 0),
        InRing = InRing + (node.InRing ? by : 0),
    };
}
