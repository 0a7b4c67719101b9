using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;

namespace GaleLb.State.Rules;

/// <summary>Applies the commands of sources. A source changes only nodes that have its owner and a name of its own.</summary>
internal static class SourceRules
{
    public static CommandAnswer Apply(Transition t, ChangeSourceNode command)
    {
        NodeSource? source = t.State.SourcesOf(command.Group).FirstOrDefault(source => source.Name == command.Source);
        if (source is null || t.State.LastChangeOfOwner(command.Group) != command.Seen)
            return t.Stale($"the owner of source '{command.Source}' has changed its definitions since index {command.Seen}");
        NodeRecord? node = t.State.FindNode(command.Change.Node);
        if (node is not null && node.Group != command.Group)
            return GroupRules.Taken(t, "node", node.Name, node.Group);
        NodeDefinition? definition = (command.Change as DefineNode)?.Definition ?? node?.Definition;
        if (definition is null || !source.Owns(definition))
            return t.NotFound($"source '{command.Source}' has no node '{command.Change.Node}'");
        if (command.Change is not DefineNode)
            return NodeCommandRules.Apply(t, command.Change);
        if (command.Group.Length == 0)
            return DefinitionRules.Define(t, definition, group: "");
        if (node is null && IsReservedByFiles(t.State, definition.Name))
            return GroupRules.Taken(t, "node", definition.Name, owner: "");
        if (node is null && FindReserving(t.State, command, definition.Name) is { } other)
            return GroupRules.Taken(t, "node", definition.Name, other.Name);

        CommandAnswer answer = GroupRules.Follow(t, command.Change, () => DefinitionRules.Define(t, definition, command.Group));
        if (answer.IsOk && command.IsAtMember)
            GroupRules.Outdate(t, t.State.Groups[command.Group]);
        return answer;
    }

    /// <summary>Returns another group whose source could give the name too. The shorter name wins, as "db" over "db-fd00".</summary>
    private static GroupRecord? FindReserving(ClusterState state, ChangeSourceNode command, string node) => state.Groups.Values
        .Where(group => group.Name != command.Group)
        .FirstOrDefault(group => group.Sources.Any(source => source.Name.Length < command.Source.Length && source.CouldName(node)));

    private static bool IsReservedByFiles(ClusterState state, string node) =>
        state.Baseline.Nodes.Any(listed => listed.Name == node) || state.Baseline.Sources.Any(source => source.CouldName(node));
}
