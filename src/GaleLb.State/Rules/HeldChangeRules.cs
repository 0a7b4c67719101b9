using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Lets a working service keep its former check, ports and list of nodes until a node passes with the new ones.</summary>
internal static class HeldChangeRules
{
    /// <summary>Whether the changes of this entry can be held.</summary>
    /// <remarks>With only <see cref="Overrides.SkipChecks"/> they can, and a forced <see cref="RetryCheck"/> follows.</remarks>
    public static bool AreInForce(Transition t) => t.State.StateVersion >= StateVersions.HeldChanges && t.Overrides != Overrides.Force;

    /// <summary>Adds the check that the service has used so far, if that is known and fits its new definition.</summary>
    public static PendingCheck WithFormerCheck(
        Transition t, PendingCheck pending, ServiceRecord before, ServiceCheck? check, ServiceDefinition after)
    {
        if (!AreInForce(t) || before.Pending is { Former: null })
            return pending;
        PendingCheck whole = pending with { Former = new FormerCheck(check, ChangeStage.Checking) };
        return whole.ApplyTo(after).Check() is null ? whole : pending;
    }

    /// <summary>
    /// Returns a changed service that goes on with its former nodes, if its new list has none that can serve, but some that nobody has
    /// checked yet. The scheduler first never waits: its former writer must stop at once.
    /// </summary>
    /// <param name="coming">The nodes that the same entry is about to define.</param>
    public static ServiceRecord WithFormerList(Transition t, ServiceRecord before, ServiceRecord after, IEnumerable<NodeDefinition> coming)
    {
        ServiceDefinition former = before.Forwarded, next = after.Definition;
        bool mayWait = AreInForce(t) && t.State.StateVersion >= StateVersions.HeldLists && next.Scheduler != Scheduler.First;
        bool isServing = before.Regular.Nodes > 0 || before.IsOnFailedNodes;
        bool hasListToCheck = next.CheckIn(t.State.StateVersion) is not null && !next.Nodes.Equals(former.Nodes);
        if (!mayWait || !isServing || !hasListToCheck)
            return after;
        ILookup<bool, NodeRecord> isKnown = t.State.Nodes.Values.Where(next.Includes).ToLookup(former.Includes);
        bool hasNewNodes = isKnown[false].Any() || coming.Any(node => next.Includes(node) && t.State.FindNode(node.Name) is null);
        if (!hasNewNodes || isKnown[true].Any((after with { Pending = null }).HasAsRegular))
            return after;
        ServiceRecord waiting = ServiceCheckRules.Restart(t, before, after);
        if (waiting.Pending is not { Former: not null } held)
            return after;
        waiting = waiting with { Pending = held with { FormerNodes = former.Nodes } };
        // A rename spells out the former list, which may then be too long for a snapshot.
        return waiting.Forwarded.Check() is null ? waiting : after;
    }

    /// <summary>Whether the results of the new check must not take effect.</summary>
    /// <param name="after">The state with these results.</param>
    public static bool MustHold(ServiceRecord service, ClusterState before, ClusterState after, IEnumerable<NodeRecord> passed)
    {
        bool isServing = service.HasUsableNodes || service.IsOnFailedNodes;
        if (service.Pending?.Former is not { } former || (!isServing && former.Stage == ChangeStage.Checking))
            return false;
        if (service.SwitchesOnlyNodes && CommandGuard.LosesVersion(service.Name, before, after))
            return true;
        return !Deciding(service, before).IntersectBy(passed.Select(node => node.Name), node => node.Name)
            .Any(node => after.Services[service.Name].CanServe(after.Nodes[node.Name]));
    }

    /// <summary>
    /// Returns the nodes of which one has to pass. If only ports of nodes change, the others prove nothing. Backup nodes prove nothing
    /// about a new list.
    /// </summary>
    public static IEnumerable<NodeRecord> Deciding(ServiceRecord service, ClusterState state)
    {
        IEnumerable<NodeRecord> nodes = state.Nodes.Values.Where(service.Definition.Includes)
            .Where(node => !service.IsSwitching || service.Definition.BackupIndexOf(node.Name) < 0);
        IEnumerable<NodeRecord> moved = nodes.Where(node => node.FormerPort is not null);
        return service.Definition.HasTargetOf(service.Forwarded) && moved.Any(service.CanServe) ? moved : nodes;
    }

    public static CommandAnswer Hold(Transition t, ServiceRecord service)
    {
        if (!service.HasFailedChange)
            t.Record(EventKind.ServiceChanged, service.Name, service.IsSwitching ? TextCode.ListHeld : TextCode.ChangeHeld);
        return Continue(t, service, service.Pending!.Former! with { Stage = ChangeStage.Held });
    }

    public static CommandAnswer Retry(Transition t, RetryCheck command)
    {
        if (t.State.FindService(command.Service) is not { Pending.Former: { } former } service)
            return t.Ok(TextCode.NothingToChange);
        if (command.Force)
            return Continue(t, service, former: null);
        return service.IsHeld && service.CheckChange == command.Seen
            ? Continue(t, service, former with { Stage = ChangeStage.Retrying })
            : t.Stale($"service '{service.Name}' does not hold the change of index {command.Seen}");
    }

    /// <summary>
    /// Gives a routable node the port of its new definition. It stays in its rings with the former one, while its services check the new
    /// one. Returns the node as it is then.
    /// </summary>
    public static NodeRecord? ChangePort(Transition t, NodeRecord? node, NodeDefinition definition)
    {
        if (!AreInForce(t) || node is not { Phase: NodePhase.Routable, Place: { } place })
            return node;
        if (node.Port == definition.Port || !place.Address.Equals(definition.Address))
            return node;
        NodeRecord changed = node with { Port = definition.Port, FormerPort = node.ForwardedPort };
        // The limits of a group's token have been checked only for a port that was in use.
        if (!t.Before.ServicesOf(node).Any(service => Differs(service.Forwarded, changed.Port, changed.ForwardedPort)))
            changed = changed with { FormerPort = null };
        foreach (ServiceRecord service in t.State.ServicesOf(node).Where(IsAffected).ToArray())
            t.PutService(ServiceCheckRules.Restart(t, service, service));
        t.Record(EventKind.NodeChanged, node.Name, new(TextCode.PortChanged, node.Port, changed.Port));
        return t.PutNode(node, IsAwaited(t.State, changed) ? changed : changed with { FormerPort = null });

        bool IsAffected(ServiceRecord service)
        {
            bool hasRestarted = service.CheckChange == t.Index && service.Pending is { Former.Stage: ChangeStage.Checking };
            bool isChecked = service.Definition.CheckIn(t.State.StateVersion) is not null;
            return !hasRestarted && isChecked && Differs(service.Definition, node.Port, changed.Port);
        }
    }

    /// <summary>Lets nodes use their new ports once no service waits for the checks of these.</summary>
    public static void ReleasePorts(Transition t)
    {
        if (!t.HasChangedServices)
            return;
        foreach (NodeRecord node in t.State.Nodes.Values.Where(node => node.FormerPort is not null && !IsAwaited(t.State, node)))
            t.PutNode(node, node with { FormerPort = null });
    }

    private static bool IsAwaited(ClusterState state, NodeRecord node) => state.ServicesOf(node).Any(
        service => service.Pending is { IsNew: false } && Differs(service.Forwarded, node.Port, node.ForwardedPort));

    private static bool Differs(ServiceDefinition service, ushort nodePort, ushort otherPort) =>
        service.PortOn(nodePort) != service.PortOn(otherPort);

    /// <summary>Another check counts from now on, so earlier results do not.</summary>
    private static CommandAnswer Continue(Transition t, ServiceRecord service, FormerCheck? former)
    {
        t.PutService(service with { CheckChange = t.Index, Pending = service.Pending! with { Former = former } });
        return t.Ok();
    }
}
