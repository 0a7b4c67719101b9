using System.Collections.Immutable;
using GaleLb.Api;
using GaleLb.LoadBalancer.Documents;
using GaleLb.LoadBalancer.Findings;
using GaleLb.Platform;
using GaleLb.State;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>The order of a list of nodes that the query parameter <c>sort</c> asks for.</summary>
/// <param name="Key">Empty for the order of the state.</param>
internal readonly record struct NodeSorting(string Key, bool IsDescending)
{
    private static readonly ImmutableArray<string> Keys =
        ["name", "state", "address", "reason", "heartbeat", "weight", "connection_rate", "byte_rate"];

    public bool NeedsRates => Key is "connection_rate" or "byte_rate";

    public static NodeSorting Read(HttpRequest request)
    {
        string text = request.Query["sort"].ToString(), key = text.StartsWith('-') ? text[1..] : text;
        return text.Length == 0 || Keys.Contains(key)
            ? new NodeSorting(key, key != text)
            : throw Problem.Invalid("sort", $"\"{text}\": one of {string.Join(", ", Keys)} expected; with a - in front for descending");
    }

    /// <summary>Equal nodes are in the order of their names, so that pages do not overlap.</summary>
    public IEnumerable<NodeRecord> Sort(
        IEnumerable<NodeRecord> nodes, ClusterState state, Func<string, long?> heartbeatAge, Func<string, NodeRatesDocument?> rates) =>
        Key switch
        {
            "name" => By(nodes, node => node.Name, NaturalOrder.Instance),
            "state" => By(nodes, Rank),
            "address" => By(nodes, node => node.Place?.Address.ToString() ?? "", NaturalOrder.Instance),
            "reason" => By(
                nodes, node => StateDocuments.ReasonOf(node, state) ?? string.Join(',', node.NotServing), NaturalOrder.Instance),
            "heartbeat" => By(nodes, node => heartbeatAge(node.Name) ?? long.MaxValue),
            "weight" => By(nodes, node => node.EffectiveWeight),
            "connection_rate" => By(nodes, node => rates(node.Name)?.Connections),
            "byte_rate" => By(nodes, node => rates(node.Name)?.Bytes),
            _ => nodes,
        };

    /// <summary>Healthy nodes come first.</summary>
    private static int Rank(NodeRecord node) => node.State switch
    {
        NodeState.Routable when node.IsSuspect => 2,
        NodeState.Routable when node.IsFailing => 1,
        NodeState.Routable => 0,
        _ => 2 + (int)node.State,
    };

    private IOrderedEnumerable<NodeRecord> By<T>(IEnumerable<NodeRecord> nodes, Func<NodeRecord, T> key, IComparer<T>? order = null) =>
        (IsDescending ? nodes.OrderByDescending(key, order) : nodes.OrderBy(key, order)).ThenBy(node => node.Name, NaturalOrder.Instance);
}
