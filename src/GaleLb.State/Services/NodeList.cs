using System.Collections.Immutable;

namespace GaleLb.State.Services;

/// <summary>An item in the list of a service's nodes.</summary>
/// <param name="Name">The name of a node. A <c>*</c> at the end stands for any text.</param>
/// <param name="Weight">Replaces the node's weight in this service; null for the node's own.</param>
public sealed record ListedNode(string Name, ushort? Weight = null)
{
    /// <summary>The item that stands for no node. No node can have this name, and an empty list would mean all nodes.</summary>
    public const string NoNode = "(none)";

    public bool IsPattern => Name.EndsWith('*');

    /// <summary>Whether the item names exactly one node.</summary>
    public bool IsOneNode => !IsPattern && Name != NoNode;

    /// <summary>Returns why a text cannot be the name of an item; null if it can.</summary>
    public static string? CheckName(string name) => name is "*" or NoNode ? null : ServiceDefinition.CheckBackupNode(name);

    public override string ToString() => Weight is { } weight ? $"{Name}={weight}" : Name;

    /// <summary>Whether a name, which can end with <c>*</c>, stands for a node.</summary>
    public static bool Matches(string name, string node) =>
        name.EndsWith('*') ? node.AsSpan().StartsWith(name.AsSpan(..^1), StringComparison.Ordinal) : name == node;
}

/// <summary>The nodes that a service lists, in order. A whole name takes precedence over a pattern.</summary>
public sealed class NodeList : IEquatable<NodeList>
{
    public const int ItemsMax = 1024;

    public static readonly NodeList None = new([]);

    // Never enumerated.
    private readonly Dictionary<string, int> _names = new(StringComparer.Ordinal);
    private readonly ImmutableArray<int> _patterns;

    public NodeList(ImmutableArray<ListedNode> items)
    {
        Items = items;
        _patterns = [.. Enumerable.Range(0, items.Length).Where(i => items[i].IsPattern)];
        for (int i = 0; i < items.Length; i++)
            _names.TryAdd(items[i].Name, i);
    }

    public ImmutableArray<ListedNode> Items { get; }

    public bool IsEmpty => Items.IsEmpty;

    /// <summary>Returns the position of the item that stands for a node; -1 if there is none.</summary>
    public int IndexOf(string node)
    {
        if (IsEmpty)
            return -1;
        if (_names.TryGetValue(node, out int index))
            return index;
        foreach (int pattern in _patterns)
        {
            if (ListedNode.Matches(Items[pattern].Name, node))
                return pattern;
        }

        return -1;
    }

    /// <summary>Whether the list has the whole name of a node.</summary>
    public bool ListsByName(string node) => _names.ContainsKey(node);

    /// <summary>Returns the weight that the list gives a node; null if it gives none.</summary>
    public ushort? WeightOf(string node) => IndexOf(node) is >= 0 and int index ? Items[index].Weight : null;

    /// <summary>Returns why the list is invalid; null if it is valid.</summary>
    public string? Check()
    {
        if (Items.Length > ItemsMax)
            return $"a service lists at most {ItemsMax} nodes, not {Items.Length}; a name that ends with '*' can stand for more";
        for (int i = 0; i < Items.Length; i++)
        {
            (string name, ushort? weight) = Items[i];
            if (ListedNode.CheckName(name) is { } wrong)
                return wrong;
            if (name == ListedNode.NoNode && (Items.Length > 1 || weight is not null))
                return $"'{name}' stands for no node; expected it alone and without a weight";
            if (_names[name] != i)
                return $"'{name}' is listed twice";
            if (weight > Nodes.NodeDescription.WeightMax)
                return $"a weight is from 0 to {Nodes.NodeDescription.WeightMax}; '{name}' has {weight}";
        }

        return null;
    }

    public bool Equals(NodeList? other) => other is not null && Items.AsSpan().SequenceEqual(other.Items.AsSpan());

    public override bool Equals(object? obj) => Equals(obj as NodeList);

    public override int GetHashCode() => Items.Length;

    public override string ToString() => string.Join(',', Items);
}
