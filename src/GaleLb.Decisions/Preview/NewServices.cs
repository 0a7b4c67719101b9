using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Rules;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Preview;

/// <summary>Names the nodes of new services.</summary>
public static class NewServices
{
    private const int ServicesMax = 20;
    private const int NodesMax = 8;

    /// <summary>Returns lines for each service that an entry has added rather than renamed.</summary>
    /// <param name="notesEmpty">Whether a service without nodes gets a line too.</param>
    public static IEnumerable<string> Describe(ClusterState before, ClusterState after, bool notesEmpty = false)
    {
        string[] added = [.. after.Services.Keys.Except(before.Services.Keys).Except(Renames.Between(before, after).Services.Values)];
        List<string> lines = [.. added.Take(ServicesMax).SelectMany(name => DescribeNodes(after.Services[name], after, notesEmpty))];
        if (added.Length > ServicesMax)
            lines.Add("galectl services show names the nodes of the other new services");
        return lines;
    }

    private static IEnumerable<string> DescribeNodes(ServiceRecord service, ClusterState state, bool notesEmpty)
    {
        NodeRecord[] nodes = [.. state.Nodes.Values.Where(service.Includes)];
        if (nodes.Length > 0)
            yield return $"service {service.Name} gets these nodes: {Names(nodes)}";
        else if (notesEmpty)
            yield return $"service {service.Name} has no node yet; the key services of a node says what it serves";
    }

    private static string Names(NodeRecord[] nodes) => string.Join(", ", nodes.Take(NodesMax).Select(node => node.Name))
        + (nodes.Length > NodesMax ? $" and {nodes.Length - NodesMax} more" : "");
}
