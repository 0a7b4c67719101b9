using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Rules;

/// <summary>Refuses requests that would remove too many nodes from the rings, unless they are forced.</summary>
internal static class OrderGuard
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
            if (service.DependsOn(node))
                return t.Conflict($"node '{node.Name}' is the last one of service '{service.Name}'; set force to do it anyway", "force");
        }

        return null;
    }
}
