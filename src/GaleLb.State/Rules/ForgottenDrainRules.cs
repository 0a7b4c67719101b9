using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Nodes;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Lets a drain and the weight 0 outlast forget_after. A name has either a record or a <see cref="ForgottenDrain"/>.</summary>
internal static class ForgottenDrainRules
{
    /// <summary>Stores the orders for a node that is being forgotten. Returns whether there are any.</summary>
    public static bool Keep(Transition t, NodeRecord node)
    {
        if (t.State.StateVersion < StateVersions.SafeDefaults || node is { Draining: false, WeightOverride: not 0 })
            return false;
        ImmutableArray<ForgottenDrain> drains = t.State.ForgottenDrains;
        if (drains.Length == ForgottenDrain.CountMax)
        {
            t.Record(EventKind.NodeUndrained, drains[0].Node, new(TextCode.DrainDropped, ForgottenDrain.CountMax));
            drains = drains.RemoveAt(0);
        }

        t.State = t.State with { ForgottenDrains = drains.Add(new(node.Name, node.Draining, node.WeightOverride == 0)) };
        return true;
    }

    /// <summary>Moves the orders for its name to the record of a new node.</summary>
    public static NodeRecord Resume(Transition t, NodeRecord node)
    {
        if (t.State.FindForgottenDrain(node.Name) is not { } drain)
            return node;
        t.State = t.State with { ForgottenDrains = t.State.ForgottenDrains.Remove(drain) };
        t.Record(EventKind.NodeDrained, node.Name, TextCode.DrainResumed);
        return node with { Draining = drain.IsDrained, WeightOverride = drain.HasWeightZero ? 0 : null };
    }

    /// <summary>Applies a request about a forgotten node, which can only end its orders.</summary>
    public static CommandAnswer Apply(Transition t, ForgottenDrain drain, NodeCommand command) => command switch
    {
        UndrainNode when !drain.IsDrained => t.Ok(TextCode.NotDraining),
        UndrainNode => Change(t, drain, drain with { IsDrained = false }, EventKind.NodeUndrained),
        SetNodeWeight { Weight: null } when !drain.HasWeightZero => t.Ok(TextCode.NothingToChange),
        SetNodeWeight { Weight: null } => Change(t, drain, drain with { HasWeightZero = false }, EventKind.NodeUndrained),
        RemoveNode => Change(t, drain, new(drain.Node, IsDrained: false, HasWeightZero: false), EventKind.NodeRemoved),
        _ => t.NotFound($"node '{drain.Node}' is forgotten; until it returns, only undrain, the weight default and remove apply to it"),
    };

    private static CommandAnswer Change(Transition t, ForgottenDrain before, ForgottenDrain after, EventKind kind)
    {
        ImmutableArray<ForgottenDrain> all = t.State.ForgottenDrains;
        bool remains = after.IsDrained || after.HasWeightZero;
        t.State = t.State with { ForgottenDrains = remains ? all.Replace(before, after) : all.Remove(before) };
        t.Record(kind, before.Node, TextCode.Ordered);
        return t.Ok();
    }
}
