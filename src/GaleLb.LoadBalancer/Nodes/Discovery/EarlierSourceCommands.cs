using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Rules;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>Expresses a <see cref="ChangeSourceNode"/> in the commands of earlier state versions, which name no owner.</summary>
internal static class EarlierSourceCommands
{
    /// <summary>Returns the answer of the rule that checks the owner, if that is a refusal in this state; otherwise null.</summary>
    public static CommandAnswer? FindRefusal(ClusterState state, ChangeSourceNode command) =>
        CommandRules.Apply(state, state.AppliedIndex.Next(), new CommandEnvelope(command)).Answer is { IsOk: false } refusal
            ? refusal : null;

    /// <summary>Returns a command that is refused if the node, or the group of a new node, changes before it is applied.</summary>
    public static CommandEnvelope Translate(ClusterState state, ChangeSourceNode command)
    {
        if (state.FindNode(command.Change.Node) is { } node)
            return new CommandEnvelope(command.Change) { IfMatch = node.LastChange };
        if (command is not { Group.Length: > 0, Change: DefineNode define })
            return new CommandEnvelope(command.Change);
        ClusterSettings changed = new(new NodeHealthSettings(), [])
        {
            Nodes = [define.Definition],
            Sources = state.SourcesOf(command.Group),
        };
        return new CommandEnvelope(new ChangeGroup(command.Group, Overrides.Force, command.Seen, Request: 0, changed, [], []));
    }
}
