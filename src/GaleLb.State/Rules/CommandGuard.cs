using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Rules;

/// <summary>Refuses requests that would remove too many nodes from the rings, unless they are forced.</summary>
internal static class CommandGuard
{
    /// <summary>Returns the refusal; null if <paramref name="node"/> can be removed from all rings.</summary>
    public static CommandAnswer? Refuse(Transition t, NodeRecord node, bool force)
    {
        if (force || !node.InRing)
            return null;
        ClusterState state = t.State;
        if (state.Tally.InRing - 1 < state.NodeHealth.MinRoutable)
        {
            return t.Conflict(
                $"min_routable is {state.NodeHealth.MinRoutable}, and {state.Tally.InRing - 1} nodes would remain; set force to do it "
                + "anyway", "force");
        }

        foreach (ServiceRecord service in state.Services.Values)
        {
            if (service.HasAsLast(node))
                return t.Conflict($"node '{node.Name}' is the last one of service '{service.Name}'; set force to do it anyway", "force");
        }

        return null;
    }

    /// <summary>Returns the refusal of all changes since <paramref name="before"/>; null if enough nodes remain.</summary>
    public static CommandAnswer? RefuseLoss(Transition t, ClusterState before)
    {
        ClusterState state = t.State;
        if (state.Tally.InRing < before.Tally.InRing && state.Tally.InRing < state.NodeHealth.MinRoutable)
        {
            return t.Conflict(
                $"min_routable is {state.NodeHealth.MinRoutable}, and {state.Tally.InRing} nodes would remain; set force to do it anyway",
                "force");
        }

        Renames renames = state.StateVersion >= StateVersions.GracefulChanges ? Renames.Between(before, state) : Renames.None;
        foreach (ServiceRecord former in before.Services.Values)
        {
            if (state.FindService(renames.OfService(former.Name)) is not { } service || service.Pending is { IsNew: true })
                continue;
            bool losesAllNodes = former.HasUsableNodes && !service.HasUsableNodes;
            bool losesRegularNodes = former.Regular.Nodes > 0 && service.Regular.Nodes == 0;
            if (losesAllNodes || losesRegularNodes)
            {
                return t.Conflict(
                    $"service '{service.Name}' would lose its last routable node; add new nodes first, or set force to do it anyway",
                    "force");
            }
        }

        return null;
    }
}
