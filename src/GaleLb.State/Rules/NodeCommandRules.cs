using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Nodes;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Applies requests about nodes.</summary>
internal static class NodeCommandRules
{
    public static CommandAnswer Apply(Transition t, NodeCommand command)
    {
        if (command is UnbanNode unban)
            return BlacklistRules.Unban(t, unban);
        if (command is DefineNode define)
            return define.IsGuarded ? t.Attempt(() => DefineGuarded(t, define.Definition)) : DefinitionRules.Define(t, define.Definition);
        if (t.State.FindNode(command.Node) is not { } node)
        {
            return t.State.FindForgottenDrain(command.Node) is { } forgotten
                ? ForgottenDrainRules.Apply(t, forgotten, command)
                : t.UnknownNode(command.Node);
        }

        return command switch
        {
            DrainNode drain => Drain(t, node, drain),
            UndrainNode => Undrain(t, node),
            SetNodeWeight weight => SetWeight(t, node, weight),
            RemoveNode remove => Remove(t, node, remove),
            BanNode ban => BlacklistRules.Ban(t, node, ban),
            _ => t.Invalid("kind", $"{command.Kind} has no rule"),
        };
    }

    /// <summary>The guards see each drain after those before it. The caller takes all back if one is refused.</summary>
    public static CommandAnswer SetDrains(Transition t, SetNodeDrains command)
    {
        if (command.Nodes.FirstOrDefault(name => t.State.FindNode(name) is null && t.State.FindForgottenDrain(name) is null) is { } unknown)
            return t.UnknownNode(unknown);
        bool hasChanged = false;
        foreach (string name in command.Nodes)
        {
            bool wasDrained = t.State.FindNode(name)?.Draining ?? t.State.FindForgottenDrain(name) is { IsDrained: true };
            CommandAnswer answer = Apply(t, command.IsDrained ? new DrainNode(name, command.Force) : new UndrainNode(name));
            if (!answer.IsOk && hasChanged && command.IsDrained)
                return t.Conflict($"without the other named nodes, {answer.Message}", answer.Field);
            if (!answer.IsOk)
                return answer;
            hasChanged |= wasDrained != command.IsDrained;
        }

        return hasChanged ? t.Ok() : t.Ok(TextCode.NothingToChange);
    }

    private static CommandAnswer DefineGuarded(Transition t, NodeDefinition definition)
    {
        ClusterState before = t.State;
        CommandAnswer answer = DefinitionRules.Define(t, definition);
        if (!answer.IsOk || before.FindNode(definition.Name) is not { InRing: true })
            return answer;
        return CommandGuard.RefuseLoss(t, before) ?? answer;
    }

    private static CommandAnswer Drain(Transition t, NodeRecord node, DrainNode command)
    {
        if (node.Draining)
            return t.Ok(TextCode.AlreadyDraining);
        if (CommandGuard.Refuse(t, node, command.Force) is { } refusal)
            return refusal;
        t.PutNode(node, node with { Draining = true });
        t.Record(EventKind.NodeDrained, node.Name, TextCode.Ordered);
        return t.Ok();
    }

    private static CommandAnswer Undrain(Transition t, NodeRecord node)
    {
        if (!node.Draining)
        {
            return node.DrainRequests.IsEmpty
                ? t.Ok(TextCode.NotDraining)
                : t.Conflict($"node '{node.Name}' asks for the drain by its health check");
        }

        NodeRecord after = node with { Draining = false, Fails = node.Phase == NodePhase.Blacklisted ? node.Fails : 0 };
        t.PutNode(node, node.Phase == NodePhase.Down ? HealthRules.AfterDrain(t, after) : after);
        t.Record(EventKind.NodeUndrained, node.Name, TextCode.Ordered);
        return t.Ok();
    }

    private static CommandAnswer SetWeight(Transition t, NodeRecord node, SetNodeWeight command)
    {
        if (command.Weight > NodeDescription.WeightMax)
            return t.Invalid("weight", $"a weight is from 0 to {NodeDescription.WeightMax}, not {command.Weight}");
        if (command.Weight == node.WeightOverride)
            return t.Ok(TextCode.NothingToChange);
        bool leaves = (command.Weight ?? node.Weight) == 0;
        if (leaves && CommandGuard.Refuse(t, node, command.Force) is { } refusal)
            return refusal;
        NodeRecord after = node with { WeightOverride = command.Weight };
        t.PutNode(node, node is { Phase: NodePhase.Down, EffectiveWeight: 0 } ? HealthRules.AfterDrain(t, after) : after);
        t.Record(EventKind.NodeChanged, node.Name,
            command.Weight is { } weight
                ? new(TextCode.WeightOrdered, node.EffectiveWeight, weight) : new(TextCode.WeightOwn, node.Weight));
        return t.Ok();
    }

    private static CommandAnswer Remove(Transition t, NodeRecord node, RemoveNode command)
    {
        if (CommandGuard.Refuse(t, node, command.Force) is { } refusal)
            return refusal;
        RegistrationRules.Drop(t, node);
        LingeringRules.End(t, node);
        t.Record(EventKind.NodeRemoved, node.Name, TextCode.Ordered);
        return t.Ok();
    }
}
