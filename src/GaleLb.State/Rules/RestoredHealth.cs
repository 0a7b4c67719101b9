using System.Collections.Immutable;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.State.Rules;

/// <summary>
/// Puts what a cluster has observed back into its own restored backup: the health of the nodes and the choices of the services. Bans by
/// operators, drains and weights are decisions, and stay those of the backup.
/// </summary>
/// <param name="present">The state before the restore.</param>
/// <param name="renames">From the present names to those of the backup.</param>
internal sealed class RestoredHealth(Transition t, ClusterState present, Renames renames)
{
    // Both have the names of the backup as keys, and are never enumerated.
    private readonly Dictionary<string, NodeRecord> _nodes = present.Nodes.Values.ToDictionary(node => renames.OfNode(node.Name));
    private readonly Dictionary<string, ServiceRecord> _services = present.Services.Values.ToDictionary(s => renames.OfService(s.Name));

    public void Keep()
    {
        t.State = t.State with { Ejections = renames.ApplyTo(present.Ejections) };
        foreach (NodeRecord saved in t.State.Nodes.Values.Where(node => !IsBanned(t.State, node)))
        {
            if (FindPresent(saved) is { } node)
                KeepHealth(saved, node);
            else if (saved is { Phase: NodePhase.Down, Place: { } place } && LingeringRules.IsKept(present, saved.Name, place))
                t.Overwrite(saved, Probing(saved));
        }
        foreach (ServiceRecord saved in t.State.Services.Values)
            t.PutService(renames.ApplyTo(WithPresentChoice(saved), t.State));
        foreach (ServiceRecord service in t.State.Services.Values.Where(s => s.Definition.Scheduler == Scheduler.First))
            AwaitUnchecked(service);
    }

    private static bool IsBanned(ClusterState state, NodeRecord node) => state.Blacklist.GetValueOrDefault(node.Name) is { Ordered: true };

    private NodeRecord? FindPresent(NodeRecord saved) =>
        _nodes.GetValueOrDefault(saved.Name) is { } node && node.Place == saved.Place ? node : null;

    private bool WasMember(NodeRecord? node, string service) =>
        node is not null && _services.GetValueOrDefault(service)?.Includes(node) == true;

    private NodeRecord Probing(NodeRecord node) => node with
    {
        Phase = node.Place is null ? NodePhase.Down : NodePhase.Probing,
        DownReason = node.Place is null ? DownReason.AddressLost : DownReason.None,
        PhaseSince = t.Now,
        Fails = 0,
        Refusal = FlowRefusal.None,
    };

    private void KeepHealth(NodeRecord saved, NodeRecord node)
    {
        NodeRecord observed = renames.ApplyTo(IsBanned(present, node) ? Probing(node) : node);
        NodeRecord kept = saved.CopyTo(observed) with
        {
            IsStatic = saved.IsStatic,
            Group = saved.Group,
            SecondPlace = saved.SecondPlace,
            SecondNotServing = saved.SecondPlace == node.SecondPlace ? observed.SecondNotServing : saved.SecondNotServing,
            FormerPort = saved.Port == node.Port ? node.FormerPort : saved.FormerPort,
            WeightOverride = saved.WeightOverride,
            Draining = saved.Draining,
            NotServing = Merge(observed.NotServing, saved.NotServing),
            DrainRequests = Merge(observed.DrainRequests, saved.DrainRequests),
        };
        foreach (ServiceRecord left in t.State.Services.Values.Where(s => !s.Includes(saved) && WasMember(node, s.Name)))
            kept = kept with { Departures = DepartureRules.WithLeft(kept, left, t.Now) };
        t.Overwrite(saved, kept with
        {
            IsDrainRequested = t.State.AsksForDrain(kept),
            Departures = DepartureRules.After(t.State, kept, kept),
            Bypassed = FindingRules.BypassesAfter(t.State, node, kept),
        });

        ImmutableSortedDictionary<string, BlacklistEntry> blacklist = t.State.Blacklist.Remove(saved.Name);
        if (present.Blacklist.GetValueOrDefault(node.Name) is { Ordered: false } entry)
            blacklist = blacklist.Add(saved.Name, entry with { Node = saved.Name, LastChange = t.Index });
        t.State = t.State with { Blacklist = blacklist };

        // Only the backup knows something about a service that nobody checks on the node now.
        ImmutableArray<string> Merge(ImmutableArray<string> now, ImmutableArray<string> then) => NodeDescription.Canonical(
        [
            .. now.Where(service => WasMember(node, service)).Concat(then.Where(service => !WasMember(node, service)))
                .Where(service => t.State.FindService(service)?.Includes(saved) == true),
        ]);
    }

    private ServiceRecord WithPresentChoice(ServiceRecord saved)
    {
        if (_services.GetValueOrDefault(saved.Name) is not { } service)
            return saved;
        bool holdsPorts = saved.Pending is not null
            && t.State.Nodes.Values.Any(n => n.FormerPort is not null && saved.Includes(n) && FindPresent(n)?.Port != n.Port);
        bool isSame = !holdsPorts && saved.Definition.Equals(service.Definition with { Name = saved.Name });
        bool isChosenSaved = service.Chosen is { } chosen && t.State.Nodes.ContainsKey(renames.OfNode(chosen));
        // A service that was new at the time of the backup has had its first checks since.
        ServiceRecord restored = saved.Pending is { IsNew: true } && service.Pending is null ? saved with { Pending = null } : saved;
        return (isSame ? service : restored) with
        {
            Definition = saved.Definition,
            Endpoints = saved.Endpoints,
            Ring = saved.Ring,
            RingInput = saved.RingInput,
            LastChange = t.Index,
            CheckChange = t.Index,
            Chosen = isChosenSaved ? service.Chosen : saved.Chosen,
        };
    }

    /// <summary>Keeps a node from replacing the present writer only because it was healthy at the time of the backup.</summary>
    private void AwaitUnchecked(ServiceRecord service)
    {
        NodeRecord? writer = service.Chosen is null ? null : t.State.FindNode(service.Chosen);
        if (writer is null || !service.CanServe(writer) || service.Definition.CheckIn(t.State.StateVersion) is null)
            return;
        if (!WasMember(FindPresent(writer), service.Name))
            return;
        foreach (NodeRecord node in t.State.Nodes.Values.Where(n => service.CanServe(n) && !WasMember(FindPresent(n), service.Name)))
        {
            IEnumerable<string> known = node.NotServing.Where(t.State.Services.ContainsKey);
            t.PutNode(node, node with { NotServing = NodeDescription.Canonical([.. known, service.Name]) });
        }
    }
}
