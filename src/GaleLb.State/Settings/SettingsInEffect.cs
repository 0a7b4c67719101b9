using System.Collections.Immutable;
using GaleLb.State.Nodes;

namespace GaleLb.State.Settings;

/// <summary>Collects the definitions that a cluster uses now, as a file would have them.</summary>
public static class SettingsInEffect
{
    /// <summary>Returns what files and commands have defined. Nodes that register themselves or come from a source are left out.</summary>
    public static ClusterSettings Of(ClusterState state) => Of(state, group: "");

    /// <summary>Returns the same for a group.</summary>
    public static ClusterSettings Of(ClusterState state, string group)
    {
        ImmutableArray<NodeSource> sources = state.SourcesOf(group);
        HashSet<string> listed = [.. state.Baseline.Nodes.Select(node => node.Name)];
        IEnumerable<NodeDefinition> nodes = state.Nodes.Values.Select(node => node.Definition).OfType<NodeDefinition>()
            .Where(node => node.Group == group && (listed.Contains(node.Name) || !sources.AnyOwns(node)));
        return new ClusterSettings(state.NodeHealth, [.. state.Services.Values.Select(s => s.Definition).Where(s => s.Group == group)])
        {
            Nodes = [.. nodes],
            Sources = [.. sources.OrderBy(source => source.Name, StringComparer.Ordinal)],
            Pools = group.Length == 0 ? state.Pools.Defined : [],
            Floating = group.Length == 0 ? state.Floating : [],
        };
    }

    /// <summary>Whether a node comes from one of the sources.</summary>
    internal static bool AnyOwns(this ImmutableArray<NodeSource> sources, NodeDefinition node) =>
        sources.Any(source => node.Name.StartsWith(source.Name, StringComparison.Ordinal) && source.Owns(node));
}
