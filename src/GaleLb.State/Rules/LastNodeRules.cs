using GaleLb.State.Events;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>
/// Keeps automatic blacklisting from removing the last nodes of a service. The rules are applied once for each entry, because a batch can
/// remove several nodes one after the other.
/// </summary>
/// <remarks>
/// A service is <em>deserted</em> if no healthy node (in the ring and not suspect) serves it. A node that could serve it is then not
/// blacklisted after failures, and an existing automatic blacklisting ends. The node is down until it passes its checks. Bans by operators
/// stay.
/// </remarks>
internal static class LastNodeRules
{
    public static void BlacklistOrSpare(Transition t, ClusterState before)
    {
        ClusterState state = t.State;
        bool isChanged = !ReferenceEquals(state.Nodes, before.Nodes) || !ReferenceEquals(state.Services, before.Services)
            || state.StateVersion != before.StateVersion;
        bool concernsBlacklist = t.AtFailLimit.Count > 0 || !state.Blacklist.IsEmpty;
        if (state.StateVersion < StateVersions.LastNodeGuard || !isChanged || !concernsBlacklist)
            return;
        SortedSet<string> deserted = Deserted(state);
        foreach ((string name, StateText cause) in t.AtFailLimit)
        {
            if (state.FindNode(name) is not { Phase: NodePhase.Down } node)
                continue; // Removed or banned by the same batch.
            if (FindServed(state, node, deserted) is { } service)
                t.Record(EventKind.NodeDown, name, new(TextCode.LastOfService, cause, service));
            else
                BlacklistRules.BlacklistForFails(t, node, node, cause);
        }

        if (deserted.Count == 0)
            return;
        foreach (BlacklistEntry entry in state.Blacklist.Values)
        {
            if (!entry.Ordered && state.FindNode(entry.Node) is { } node && FindServed(state, node, deserted) is { } service)
                BlacklistRules.EndEarly(t, node, new(TextCode.BanEndedEarly, service));
        }
    }

    /// <summary>Returns the first deserted service that the node would serve if it were routable; null if there is none.</summary>
    private static string? FindServed(ClusterState state, NodeRecord node, SortedSet<string> deserted)
    {
        if (node.Place is null || node.Draining || node.EffectiveWeight == 0)
            return null;
        IEnumerable<string> candidates = node.Services.IsEmpty ? deserted : node.Services;
        return candidates.FirstOrDefault(name => deserted.Contains(name) && WouldServe(state.Services[name]));

        bool WouldServe(ServiceRecord service) => node.Passes(service.Name) && service.Includes(node) && service.WeightOf(node) > 0;
    }

    private static SortedSet<string> Deserted(ClusterState state)
    {
        SortedSet<string> deserted = new(StringComparer.Ordinal);
        (int everywhere, Dictionary<string, int> suspects) = CountSuspects(state);
        foreach (ServiceRecord service in state.Services.Values)
        {
            // A new service is not deserted before its nodes have been checked.
            if (service.Pending is not { IsNew: true } && service.Regular.Nodes <= Suspects(service))
                deserted.Add(service.Name);
        }

        return deserted;

        // Backup nodes stand in for the others, and do not make them dispensable.
        int Suspects(ServiceRecord service)
        {
            if (state.Tally.Suspect == 0)
                return 0;
            bool treatsAllNodesAlike = service.Definition is { BackupNodes.IsEmpty: true, Nodes.IsEmpty: true } && state.Groups.IsEmpty;
            return treatsAllNodesAlike
                ? everywhere + suspects.GetValueOrDefault(service.Name)
                : state.Nodes.Values.Count(node => node.IsSuspect && service.HasAsRegular(node));
        }
    }

    /// <summary>
    /// Counts the suspect nodes in the rings: those that serve all services, and in addition a correction for each service.
    /// </summary>
    private static (int Everywhere, Dictionary<string, int> ByService) CountSuspects(ClusterState state)
    {
        int everywhere = 0;
        Dictionary<string, int> services = new(StringComparer.Ordinal);
        if (state.Tally.Suspect == 0)
            return (everywhere, services);
        foreach (NodeRecord node in state.Nodes.Values)
        {
            if (!node.IsSuspect || !node.InRing)
                continue;
            if (node.Services.IsEmpty)
                everywhere++;
            foreach (string service in node.Services)
                services[service] = services.GetValueOrDefault(service) + (node.Passes(service) ? 1 : 0);
            foreach (string service in node.Bypassed.Where(node.Passes))
                services[service] = services.GetValueOrDefault(service) - 1;
            if (node.Services.IsEmpty)
            {
                foreach (string service in node.NotServing)
                    services[service] = services.GetValueOrDefault(service) - 1;
            }
        }

        return (everywhere, services);
    }
}
