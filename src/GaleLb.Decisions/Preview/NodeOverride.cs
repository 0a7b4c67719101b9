using GaleLb.State;
using GaleLb.State.Nodes;

namespace GaleLb.Decisions.Preview;

/// <summary>A weight, drain or ban that a command has set, so that a node does not get the traffic that its definition gives it.</summary>
/// <param name="Kind">"weight", "drain" or "ban".</param>
/// <param name="Summary">The difference, and the command that ends it.</param>
public sealed record NodeOverride(string Node, string Kind, string Summary)
{
    /// <summary>Returns the overrides of the nodes of a group. The empty name stands for the nodes without a group.</summary>
    public static IEnumerable<NodeOverride> In(ClusterState state, string group)
    {
        foreach (NodeRecord node in state.Nodes.Values.Where(node => node.Group == group))
        {
            string name = node.Name;
            if (node.WeightOverride is { } weight && ReplacedWeights(state, node) is [_, ..] own)
            {
                yield return new(
                    name, "weight",
                    $"node {name} keeps the weight {weight} in place of {string.Join(", ", own)}; to end that: "
                    + $"galectl node weight {name} default");
            }

            if (node.Draining)
                yield return new(name, "drain", $"node {name} stays drained; to end that: galectl node undrain {name}");
            if (state.Blacklist.GetValueOrDefault(name) is { Ordered: true })
                yield return new(name, "ban", $"node {name} stays banned; to end that: galectl unban {name}");
        }
    }

    /// <summary>Returns the other weights that the node would have in its services. No command overrides a listed weight of 0.</summary>
    private static ushort[] ReplacedWeights(ClusterState state, NodeRecord node)
    {
        IEnumerable<ushort?> listed = state.ServicesOf(node).Select(service => service.Definition.Nodes.WeightOf(node.Name));
        IEnumerable<ushort> own = listed.DefaultIfEmpty(null).Where(weight => weight != 0).Select(weight => weight ?? node.Weight);
        return [.. own.Where(weight => weight != node.WeightOverride).Distinct()];
    }
}
