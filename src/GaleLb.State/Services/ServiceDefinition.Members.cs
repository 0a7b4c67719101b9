using System.Collections.Immutable;
using GaleLb.State.Nodes;

namespace GaleLb.State.Services;

// Which nodes are members of a service. The README of this project explains the terms.
public sealed partial record ServiceDefinition
{
    /// <summary>The group that owns the service; empty for none. Rules set it. Commands and equality leave it out.</summary>
    public string Group { get; init; } = "";

    /// <summary>Whether a node is a member of the service, whatever its state.</summary>
    public bool Includes(NodeRecord node) => node.Offers(Name) && OwnersMatch(node.Group, node.Services) && Lists(node.Name);

    /// <inheritdoc cref="Includes(NodeRecord)"/>
    public bool Includes(NodeDefinition node) => node.Offers(Name) && OwnersMatch(node.Group, node.Services) && Lists(node.Name);

    /// <summary>Whether <c>nodes</c> or <c>backup_nodes</c> match a name. An empty <c>nodes</c> matches all.</summary>
    public bool Lists(string node) => Nodes.IsEmpty || Nodes.IndexOf(node) >= 0 || BackupIndexOf(node) >= 0;

    /// <summary>Whether the service lists a node by its whole name, also as a backup node.</summary>
    public bool ListsByName(string node) => Nodes.ListsByName(node) || (!Nodes.IsEmpty && BackupNodes.Contains(node));

    /// <summary>Returns the position of a node in <see cref="BackupNodes"/>; -1 if it is no backup node.</summary>
    public int BackupIndexOf(string node)
    {
        for (int i = 0; i < BackupNodes.Length; i++)
        {
            if (ListedNode.Matches(BackupNodes[i], node))
                return i;
        }

        return -1;
    }

    /// <summary>A node of a group serves only that group. Another node serves a group only if it names its services.</summary>
    internal bool OwnersMatch(string nodeGroup, ImmutableArray<string> offered) =>
        nodeGroup == Group || (nodeGroup.Length == 0 && !offered.IsEmpty);
}
