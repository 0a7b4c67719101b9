using GaleLb.State.Commands;

namespace GaleLb.State.Rules;

/// <summary>Refuses commands that would make services and nodes larger than <see cref="StateSize"/> allows.</summary>
internal static class SizeRules
{
    /// <summary>Runs the rule of a command, and discards its result if that is too large.</summary>
    public static CommandAnswer Limit(Transition t, Command command, Func<Transition, Command, CommandAnswer> rule)
    {
        if (t.State.StateVersion < StateVersions.SizeLimits || !CanGrow(command))
            return rule(t, command);
        Transition.Savepoint before = t.Save();
        CommandAnswer answer = rule(t, command);
        if (!answer.IsOk || StateSize.FindExcess(before.State, t.State, OwnerOf(t.State, command)) is not { } excess)
            return answer;
        t.GoBackTo(before);
        return t.Conflict(excess);
    }

    /// <summary>A backup is always restored whole, and a staged file is small and was accepted before.</summary>
    private static bool CanGrow(Command command) =>
        command is AddService or ReplaceService or DefineNode or NodeRegister or ChangeGroup or BaselineChange
            or ChangeSourceNode { Change: DefineNode };

    private static string OwnerOf(ClusterState after, Command command) => command switch
    {
        ChangeGroup change => change.Group,
        ChangeSourceNode change => change.Group,
        ServiceCommand requested => after.FindService(requested.Service)?.Definition.Group ?? "",
        NodeCommand requested => after.FindNode(requested.Node)?.Group ?? "",
        _ => "",
    };
}
