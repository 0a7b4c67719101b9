using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Nodes;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Records where a failed node that is still in use accepts no connections (<see cref="NodeRecord.Closed"/>).</summary>
internal static class ClosedPortRules
{
    public static CommandAnswer Apply(Transition t, NodeRecord node, NodeClosedPorts command)
    {
        if (NodeDescription.CheckServices("services", command.Services) is { } wrong)
            return t.Invalid(wrong.Field, wrong.Message);
        ImmutableArray<string> closed = After(t.State, node, node with { Closed = command.Services });
        if (closed.SequenceEqual(node.Closed))
            return t.Ok(TextCode.NothingToChange);
        t.PutNode(node, node with { Closed = closed });
        StateText cause = closed.IsEmpty ? TextCode.PortsOpen : new StateText(TextCode.PortsClosed, string.Join(", ", closed));
        t.Record(EventKind.NodeChanged, node.Name, cause);
        return t.Ok();
    }

    /// <summary>Forgets the ports that nobody tries any more after services have changed, because nobody would see them open.</summary>
    public static void Follow(Transition t)
    {
        if (!t.HasChangedServices)
            return;
        foreach (NodeRecord node in t.State.Nodes.Values.Where(node => After(t.State, node, node).Length != node.Closed.Length))
            t.PutNode(node, node);
    }

    /// <summary>Returns what holds after a change of a node. Nothing is known about a new address or port, or a later failure.</summary>
    public static ImmutableArray<string> After(ClusterState state, NodeRecord? before, NodeRecord after)
    {
        if (after.Closed.IsEmpty || before?.Place != after.Place || before?.ForwardedPort != after.ForwardedPort)
            return [];
        return [.. after.Closed.Intersect(ProbedServices.InUseDespiteFailure(state, after).Select(service => service.Name))];
    }
}
