using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>
/// Keeps the connections of a new or changed service from nodes that have not passed its check. A new service has no nodes until the
/// results are known. A changed one forwards as before, and then changes its nodes and its target port with one entry.
/// </summary>
internal static class ServiceCheckRules
{
    /// <summary>Returns the service with the checks that it has to wait for.</summary>
    /// <param name="before">Null if the service is new.</param>
    public static ServiceRecord Await(Transition t, ServiceRecord? before, ServiceRecord after)
    {
        if (t.State.StateVersion < StateVersions.PendingChecks)
            return after;
        NodeRecord[] nodes = [.. t.State.Nodes.Values.Where(after.Includes)];
        if (after.Definition.CheckIn(t.State.StateVersion) is null || nodes.Length == 0)
            return after with { Pending = null };
        // A service whose list gives it its first nodes is like a new one.
        if (before is null || !t.State.Nodes.Values.Any(before.Includes))
            return after with { CheckChange = t.Index, Pending = PendingCheck.New };
        bool hasOtherTarget = HeldChangeRules.AreInForce(t) && !HasSamePortAndHeader(before.Definition, after.Definition, nodes);
        bool isUnchanged = before.Pending is null && !hasOtherTarget && HasSameCheck(t, before.Definition, after.Definition, nodes);
        return isUnchanged ? after : Restart(t, before, after);
    }

    /// <summary>Sets <see cref="ServiceRecord.AddedCheck"/> when services get a later version. A new cluster has version 1.</summary>
    public static void NoteAddedChecks(Transition t, uint former, uint next)
    {
        if (former is 1 or >= StateVersions.SafeDefaults || next < StateVersions.SafeDefaults)
            return;
        foreach (ServiceRecord service in t.State.Services.Values)
        {
            ServiceDefinition present = service.Checked;
            if ((present.HasDefaultUdpCheckIn(next) ? ServiceCheck.DefaultUdp : present.HealthCheck) is { } check)
                t.PutService(service with { AddedCheck = new ServiceCheck { Type = check.Type, Port = check.Port } });
        }
    }

    /// <summary>Returns a changed service that waits for new results.</summary>
    public static ServiceRecord Restart(Transition t, ServiceRecord before, ServiceRecord after)
    {
        PendingCheck pending = ChoosePending(t, before, after.Definition);
        if (after.IsSwitching && !pending.IsNew)
            pending = pending with { FormerNodes = after.UsedNodes };
        return after with { CheckChange = t.Index, Pending = pending };
    }

    private static PendingCheck ChoosePending(Transition t, ServiceRecord before, ServiceDefinition after)
    {
        ServiceDefinition former = PortListRules.Translate(t, before.Forwarded, after);
        if (before.Pending is { IsNew: true } || former.Protocol != after.Protocol)
            return PendingCheck.New;
        PendingCheck kept = new(IsNew: false, former.TargetPort, former.TargetPortSet, former.ProxyProtocol);
        bool keepsModeOrPort = former.Forwarding == after.Forwarding || former.TargetPort == after.TargetPort;
        if (keepsModeOrPort && kept.ApplyTo(after).Check() is null)
            return HeldChangeRules.WithFormerCheck(t, kept, before, former.HealthCheck, after);
        // The former target does not fit. If clients only take another path, the nodes stay and get the new target at once. With the
        // scheduler first, a standby may listen there.
        bool isOtherPath = former.Forwarding != after.Forwarding && former.Port == after.Port;
        bool keepsNodes = isOtherPath && after.Scheduler != Scheduler.First && t.State.StateVersion >= StateVersions.ForwardingChanges;
        return keepsNodes ? new PendingCheck(IsNew: false, after.TargetPort, after.TargetPortSet, after.ProxyProtocol) : PendingCheck.New;
    }

    /// <summary>
    /// Keeps nodes that a changed list has added out of the ring until they are checked. If the check knows drain requests, they count as
    /// draining meanwhile, so that a list that replaces all nodes leaves no gap. The check of the scheduler first may tell a primary from
    /// its standbys, so it is never skipped.
    /// </summary>
    public static void AwaitListed(Transition t, ServiceRecord former)
    {
        ServiceRecord service = t.State.Services[former.Name];
        if (service.Definition.CheckIn(t.State.StateVersion) is not { } check || service.Pending is { IsNew: true }
            || t.State.StateVersion < StateVersions.ServicePolicy)
        {
            return;
        }

        NodeRecord[] added = [.. t.State.Nodes.Values.Where(node => service.Includes(node) && !former.Includes(node))];
        if (added.Length == 0)
            return;
        t.PutService(service with { CheckChange = t.Index });
        bool standsIn = check.DrainStatus != 0 && service.Definition.Scheduler != Scheduler.First && !service.IsSwitching;
        foreach (NodeRecord joining in added.Where(node => node.Phase is NodePhase.Routable or NodePhase.Probing))
        {
            NodeRecord node = DepartureRules.AwaitChecks(t, joining, [service]);
            NodeRecord after = With(t, node, node.NotServing.Add(service.Name), standsIn ? service.Name : null);
            t.PutNode(node, after with { IsDrainRequested = t.State.AsksForDrain(after) });
        }

        AwaitFirstChoice(t, t.State.Services[service.Name]);
    }

    /// <summary>
    /// Treats a service with the scheduler first like a new one if it has no node to use and gets one that nobody has checked. Otherwise,
    /// the node whose result happens to come first would become the writer.
    /// </summary>
    public static void AwaitFirstChoice(Transition t, ServiceRecord service)
    {
        bool isOpen = service is { Definition.Scheduler: Scheduler.First, HasUsableNodes: false }
            && service.Definition.CheckIn(t.State.StateVersion) is not null;
        if (isOpen && service.Pending is not { IsNew: false } && t.State.StateVersion >= StateVersions.FirstChoices)
            t.PutService(service with { CheckChange = t.Index, Pending = PendingCheck.New });
    }

    public static CommandAnswer Finish(Transition t, ServiceChecked command)
    {
        if (t.State.FindService(command.Service) is not { } service)
            return t.NotFound($"no service is named '{command.Service}'");
        if (service.Pending is null || service.IsHeld || service.CheckChange != command.Seen)
            return t.Stale($"service '{service.Name}' does not wait for the checks of index {command.Seen}");
        Transition.Savepoint before = t.Save();
        HashSet<NodeIndex> passed = [.. command.Passed];
        ILookup<bool, NodeRecord> nodes = t.State.Nodes.Values.Where(service.Definition.Includes)
            .ToLookup(node => node.Place is { } place && passed.Contains(place.Index));
        foreach (NodeRecord node in nodes[true].Where(node => !node.Passes(service.Name) && !node.DrainRequests.Contains(service.Name)))
            SetHealth(t, node, node.NotServing.Remove(service.Name));
        // Nodes in other phases are checked before they return.
        foreach (NodeRecord node in nodes[false].Where(n => n.Passes(service.Name) && n.Phase is (NodePhase.Routable or NodePhase.Probing)))
            SetHealth(t, node, node.NotServing.Add(service.Name));
        ServiceRecord waiting = t.State.Services[service.Name], done = waiting with { Pending = null };
        t.PutService(service.IsSwitching ? done.Relist(waiting, t.State.Nodes, t.Now) : done.Count(t.State.Nodes.Values));
        if (HeldChangeRules.MustHold(service, before.State, t.State, nodes[true]))
        {
            t.GoBackTo(before);
            return HeldChangeRules.Hold(t, service);
        }

        if (service.IsSwitching)
        {
            DepartureRules.Follow(t, service.Name, service);
            FindingRules.Follow(t, service.Name);
        }

        StateText cause = new(TextCode.ServiceChecked, nodes[true].Count(), nodes[true].Count() + nodes[false].Count());
        t.Record(EventKind.ServiceChanged, service.Name, cause);
        return t.Ok();
    }

    private static void SetHealth(Transition t, NodeRecord node, ImmutableArray<string> notServing)
    {
        NodeRecord after = With(t, node, notServing, draining: null);
        HealthRules.SetServiceHealth(t, node, after.NotServing, after.DrainRequests);
    }

    /// <summary>Omits the names of removed services, so that the lists cannot become too long.</summary>
    /// <param name="draining">A further service that the node drains; null for none.</param>
    private static NodeRecord With(Transition t, NodeRecord node, ImmutableArray<string> notServing, string? draining)
    {
        notServing = NodeDescription.Canonical([.. notServing.Where(t.State.Services.ContainsKey)]);
        return node with
        {
            NotServing = notServing,
            DrainRequests = [.. notServing.Where(s => s == draining || node.DrainRequests.BinarySearch(s, StringComparer.Ordinal) >= 0)],
        };
    }

    /// <summary>Only L4 has a port and a header that a service can keep.</summary>
    private static bool HasSamePortAndHeader(ServiceDefinition before, ServiceDefinition after, NodeRecord[] nodes)
    {
        if (before.Forwarding != ForwardingMode.L4 || after.Forwarding != ForwardingMode.L4)
            return true;
        return before.ProxyProtocol == after.ProxyProtocol && nodes.All(node => before.PortOn(node.Port) == after.PortOn(node.Port));
    }

    /// <summary>Whether the results so far stay valid. How often and how patiently a check runs does not matter for that.</summary>
    private static bool HasSameCheck(Transition t, ServiceDefinition before, ServiceDefinition after, NodeRecord[] nodes)
    {
        uint version = t.State.StateVersion;
        ServiceCheck check = after.CheckIn(version)!;
        // A named check fails on nodes that pass the default one of UDP, such as those whose firewall rejects it.
        if (before.CheckIn(version) is not { } former || before.HasDefaultUdpCheckIn(version) != after.HasDefaultUdpCheckIn(version))
            return false;
        ServiceCheck formerWithNewTiming =
            former with { IntervalMs = check.IntervalMs, TimeoutMs = check.TimeoutMs, Rise = check.Rise, Fall = check.Fall };
        if (check.WithoutFallback() != formerWithNewTiming.WithoutFallback())
            return false;
        return check.Port != 0 || nodes.All(node => before.PortOn(node.Port) == after.PortOn(node.Port));
    }
}
