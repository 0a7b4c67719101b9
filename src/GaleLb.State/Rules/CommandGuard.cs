using System.Net;
using System.Net.Sockets;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Rules;

/// <summary>Refuses requests that would remove too many nodes from the rings, unless they are forced.</summary>
/// <remarks>
/// A guard protects only what serves clients. A suspect may do that, unless the log says that its ports are closed. But it may also be
/// dead, so it replaces no healthy node.
/// </remarks>
internal static class CommandGuard
{
    /// <summary>Returns the refusal; null if <paramref name="node"/> can be removed from all rings.</summary>
    public static CommandAnswer? Refuse(Transition t, NodeRecord node, bool force)
    {
        if (force || !node.InRing)
            return null;
        ClusterState state = WithoutClosedPorts(t.State);
        if (state.FindNode(node.Name) is not { } open)
            return null;
        if (Refuse(t, state, open) is { } refusal)
            return refusal;
        return HasSuspectsToIgnore(state) ? NameSuspects(t, Refuse(t, WithoutSuspects(state, except: node.Name), open)) : null;
    }

    /// <summary>Returns the refusal of all changes since <paramref name="before"/>; null if enough nodes remain.</summary>
    public static CommandAnswer? RefuseLoss(Transition t, ClusterState before)
    {
        Renames renames = t.State.StateVersion >= StateVersions.GracefulChanges ? Renames.Between(before, t.State) : Renames.None;
        if (RefuseLoss(t, WithoutClosedPorts(before), WithoutClosedPorts(t.State), renames) is { } refusal)
            return refusal;
        return HasSuspectsToIgnore(t.State)
            ? NameSuspects(t, RefuseLoss(t, WithoutSuspects(before), WithoutSuspects(t.State), renames))
            : null;
    }

    /// <summary>Returns a refusal whose field and last words name the narrowest override that the request can have.</summary>
    public static CommandAnswer Conflict(Transition t, string firstWords, Overrides needed = Overrides.IgnoreGuards)
    {
        bool isOfFile = t.Command is BaselineChange or ChangeGroup or StageSettings or SwitchSettings;
        bool hasParts = isOfFile && t.State.StateVersion >= StateVersions.SingleOverrides;
        string name = (hasParts ? needed : Overrides.Force).Parameter();
        return t.Conflict($"{firstWords} set {name} to do it anyway", name);
    }

    /// <summary>Whether second addresses have served clients of a service, who have no node afterwards.</summary>
    public static bool LosesVersion(string service, ClusterState before, ClusterState after) =>
        UsedSeconds(before.Services[service], before.Nodes.Values)
            .Any(second => LacksVersion(after.Services[service], after.Nodes.Values, second));

    private static bool HasSuspectsToIgnore(ClusterState state) =>
        state is { Tally.Suspect: > 0, StateVersion: >= StateVersions.StricterCommandGuards };

    private static ClusterState WithoutSuspects(ClusterState state, string? except = null) =>
        WithSuspectsAs(state, suspect => suspect.Name == except ? suspect : null);

    /// <summary>Takes suspects out of the services whose ports are closed, and leaves those out that have no other service.</summary>
    private static ClusterState WithoutClosedPorts(ClusterState state) => WithSuspectsAs(state, suspect =>
    {
        if (suspect.Closed.IsEmpty)
            return suspect;
        NodeRecord open = suspect with
        {
            NotServing = NodeDescription.Canonical(suspect.NotServing.AddRange(suspect.Closed)),
            DrainRequests = suspect.DrainRequests.RemoveRange(suspect.Closed),
        };
        return state.ServicesOf(open).Any(service => service.CanServe(open) || service.UsesDespiteFailure(open)) ? open : null;
    });

    /// <summary>Replaces the suspects, or leaves them out for null, and counts again. The result is only for the guards to read.</summary>
    private static ClusterState WithSuspectsAs(ClusterState state, Func<NodeRecord, NodeRecord?> replace)
    {
        NodeRecord[] suspects = state.Tally.Suspect == 0 ? [] : [.. state.Nodes.Values.Where(node => node.IsSuspect)];
        ClusterState rest = state;
        foreach (NodeRecord suspect in suspects)
        {
            NodeRecord? other = replace(suspect);
            rest = rest with
            {
                Nodes = other is null ? rest.Nodes.Remove(suspect.Name) : rest.Nodes.SetItem(suspect.Name, other),
                Tally = rest.Tally.With(suspect, other),
            };
        }

        foreach (ServiceRecord service in state.Services.Values.Where(service => suspects.Any(service.Includes)))
            rest = rest with { Services = rest.Services.SetItem(service.Name, service.Count(rest.Nodes.Values)) };
        return rest;
    }

    private static CommandAnswer? NameSuspects(Transition t, CommandAnswer? refusal) =>
        refusal is null ? null : t.Conflict($"suspect nodes do not count, so {refusal.Message}", refusal.Field);

    private static CommandAnswer? Refuse(Transition t, ClusterState state, NodeRecord node)
    {
        if (state.Tally.InRing - 1 < state.NodeHealth.MinRoutable)
            return Conflict(t, $"min_routable is {state.NodeHealth.MinRoutable}, and {state.Tally.InRing - 1} nodes would remain;");

        foreach (ServiceRecord service in state.Services.Values)
        {
            if (service.HasAsLast(node))
                return Conflict(t, $"node '{node.Name}' is the last one of service '{service.Name}';");
            if (!UsesSecond(service, node))
                continue;
            IEnumerable<NodeRecord> others = state.Nodes.Values.Where(other => other.Name != node.Name);
            if (RefuseLossOfVersion(t, service.Exchange(node, after: null, t.Now), others, node.SecondPlace!.Address) is { } refusal)
                return refusal;
        }

        return null;
    }

    private static CommandAnswer? RefuseLoss(Transition t, ClusterState before, ClusterState state, Renames renames)
    {
        if (state.Tally.InRing < before.Tally.InRing && state.Tally.InRing < state.NodeHealth.MinRoutable)
            return Conflict(t, $"min_routable is {state.NodeHealth.MinRoutable}, and {state.Tally.InRing} nodes would remain;");

        // A definition may always take the second address of a gale-node.
        NodeRecord[] withSecond =
        [
            .. before.Nodes.Values.Where(
                node => node.SecondPlace is not null && state.FindNode(node.Name) is not { IsStatic: false, SecondPlace: null }),
        ];
        foreach (ServiceRecord former in before.Services.Values)
        {
            if (state.FindService(renames.OfService(former.Name)) is not { } service || service.Pending is { IsNew: true })
                continue;
            bool losesFailedNodes = former.IsOnFailedNodes && !service.IsOnFailedNodes;
            bool losesAllNodes = !service.HasUsableNodes && (former.HasUsableNodes || losesFailedNodes);
            bool losesRegularNodes = former.Regular.Nodes > 0 && service.Regular.Nodes == 0;
            if (losesAllNodes || losesRegularNodes)
                return Conflict(t, $"service '{service.Name}' would lose its last routable node; add new nodes first, or");

            foreach (IPAddress second in UsedSeconds(former, withSecond))
            {
                if (RefuseLossOfVersion(t, service, state.Nodes.Values, second) is { } refusal)
                    return refusal;
            }
        }

        return null;
    }

    /// <summary>Returns the refusal if none of the nodes takes over the clients that a second address has served.</summary>
    private static CommandAnswer? RefuseLossOfVersion(Transition t, ServiceRecord service, IEnumerable<NodeRecord> nodes, IPAddress second)
    {
        if (!LacksVersion(service, nodes, second))
            return null;
        string version = second.AddressFamily == AddressFamily.InterNetwork ? "IPv4" : "IPv6";
        return Conflict(t, $"service '{service.Name}' would lose its last node for {version} clients;");
    }

    /// <summary>Returns one second address of each IP version that the service uses.</summary>
    private static IEnumerable<IPAddress> UsedSeconds(ServiceRecord service, IEnumerable<NodeRecord> nodes) =>
        nodes.Where(node => UsesSecond(service, node)).Select(node => node.SecondPlace!.Address)
            .DistinctBy(address => address.AddressFamily == AddressFamily.InterNetwork);

    private static bool LacksVersion(ServiceRecord service, IEnumerable<NodeRecord> nodes, IPAddress second)
    {
        return service.UsesSecond(second) && !nodes.Any(Serves);

        bool Serves(NodeRecord node) => node.Place is { } first && first.Address.AddressFamily == second.AddressFamily
            ? Uses(service, node)
            : UsesSecond(service, node);
    }

    private static bool UsesSecond(ServiceRecord service, NodeRecord node) => service.UsesSecondOf(node) && Uses(service, node);

    /// <summary>A service that uses only one node chooses it at the end of the entry, so all candidates count.</summary>
    private static bool Uses(ServiceRecord service, NodeRecord node)
    {
        if (service.Regular.Nodes + service.Backups.Nodes == 0)
            return service.CanServe(node);
        return service.HasAsRegular(node) || (service.IsOnBackup && service.HasAsBackup(node));
    }
}
