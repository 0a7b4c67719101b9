namespace GaleLb.Decisions.Health;

/// <summary>What probes say about a node, or about one of its ports.</summary>
public enum NodeReach
{
    /// <summary>There is no evidence that changes anything.</summary>
    Unknown,
    Reached,
    Unreachable,
}

/// <summary>Combines the probes that all replicas have sent at the leader's request.</summary>
public static class ProbeTally
{
    /// <summary>
    /// One replica is enough to reach a node. It is unreachable only if none does, and a majority finds it so. A replica with a broken
    /// network therefore cannot remove a healthy node.
    /// </summary>
    /// <param name="votes">One for each replica that has answered.</param>
    public static NodeReach Of(IEnumerable<NodeReach> votes, int quorum)
    {
        int unreachable = 0;
        foreach (NodeReach vote in votes)
        {
            if (vote == NodeReach.Reached)
                return NodeReach.Reached;
            if (vote == NodeReach.Unreachable)
                unreachable++;
        }

        return unreachable >= quorum ? NodeReach.Unreachable : NodeReach.Unknown;
    }

    /// <summary>The same for replicas that have all come to a result.</summary>
    public static NodeReach Of(IEnumerable<bool> haveReached, int quorum) =>
        Of(haveReached.Select(hasReached => hasReached ? NodeReach.Reached : NodeReach.Unreachable), quorum);
}
