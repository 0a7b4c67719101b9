using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Traffic;

/// <summary>A node's open connections in a service, and its share of those of all nodes that get new ones.</summary>
/// <param name="Share">Rounded up, so that no connection ends for a fraction.</param>
internal sealed record NodeShare(string Node, long Open, long Share)
{
    public long Surplus => Math.Max(0, Open - Share);
}

/// <summary>Divides the open connections of a service among its nodes.</summary>
internal static class NodeShares
{
    /// <summary>Returns why clients would not move to a working node if their connections ended; null if they would.</summary>
    public static string? FindObstacle(ClusterState state, ServiceRecord service)
    {
        string? ofKeys = service.Forwarded switch
        {
            { Forwarding: not ForwardingMode.L4 } => "replicas can end connections only with forwarding \"l4\"",
            { Protocol: not Protocol.Tcp } => "clients of UDP are not told of the end, so they would not reconnect",
            { Scheduler: Scheduler.First } => "the scheduler \"first\" gives all connections to one node",
            { Hash: HashPolicy.Source } => "with hash = \"source\", a client's address decides its node, so most clients would return",
            { Persistence.TimeMs: > 0 } => "with persistence, clients would return to their nodes",
            _ => null,
        };
        NodeRecord[] nodes = [.. state.Nodes.Values.Where(service.HasInRing)];
        if (ofKeys is not null || nodes.Length == 0)
            return ofKeys ?? "no node gets new connections";
        NodeRecord? doubtful = Array.Find(nodes, node => node.IsSuspect || !node.Passes(service.Name) || service.Bypasses(node));
        return doubtful is null ? null : $"node {doubtful.Name} gets new connections, but is not healthy";
    }

    /// <summary>Returns the nodes that get new connections. Others, such as drained ones, keep theirs and do not count.</summary>
    /// <param name="open">The open connections by node.</param>
    public static NodeShare[] Of(ClusterState state, ServiceRecord service, IReadOnlyDictionary<string, long> open)
    {
        SchedulerKind scheduler = service.Definition.Scheduler.Implementation();
        NodeRecord[] nodes = [.. state.Nodes.Values.Where(service.HasInRing)];
        long connections = nodes.Sum(node => open.GetValueOrDefault(node.Name)), weights = nodes.Sum(WeightOf);
        Dictionary<string, long> shares = new(StringComparer.Ordinal);
        // What a node cannot take because of its limit goes to the others, so those that are full first come first.
        foreach (NodeRecord node in nodes.OrderBy(node => (double)LimitOf(node) / WeightOf(node)))
        {
            long share = (long)((((Int128)connections * WeightOf(node)) + weights - 1) / weights);
            shares[node.Name] = Math.Min(share, LimitOf(node));
            if (share > LimitOf(node))
                (connections, weights) = (connections - LimitOf(node), weights - WeightOf(node));
        }

        // With several busy replicas, nodes can have more than the limits allow. Nobody could take that rest.
        bool areAllFull = weights == 0;
        return [.. nodes.Select(node => ShareOf(node.Name, open.GetValueOrDefault(node.Name)))];

        NodeShare ShareOf(string node, long has) => new(node, has, areAllFull ? has : shares[node]);

        long WeightOf(NodeRecord node) => (long)scheduler.WeightOf(node, service.WeightOf(node)) * service.PercentOf(node);

        static long LimitOf(NodeRecord node) => node.MaxConnections > 0 ? node.MaxConnections : long.MaxValue;
    }
}
