using System.Collections.Immutable;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Rules;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Preview;

/// <summary>Finds the effects of one entry that the differences of the definitions do not show.</summary>
public static class ChangeOutcome
{
    /// <summary>Returns a line for each address with withdraw_after that loses its last node.</summary>
    public static IEnumerable<string> DescribeWithdrawals(ClusterState before, ClusterState after) => AnycastAddress.All(after)
        .Where(address => !address.HasNode(after) && AnycastAddress.Find(before, address.Address)?.HasNode(before) == true)
        .Select(address => $"{address.Address} loses its last node; with BGP, withdraw_after then ends its route and open connections");

    /// <summary>Returns a line for each drain, weight, ban and block that a restore would add or remove.</summary>
    public static IEnumerable<string> DescribeOrders(ClusterState before, ClusterState after) =>
    [
        .. OrdersOnlyIn(before, after).Select(order => $"{order} would end"),
        .. OrdersOnlyIn(after, before).Select(order => $"{order} would return"),
    ];

    private static IEnumerable<string> OrdersOnlyIn(ClusterState one, ClusterState other) => OrdersIn(one).Except(OrdersIn(other));

    /// <summary>Returns lines about renames, withdrawals, new services, weights, and new choices of the scheduler first.</summary>
    public static IEnumerable<string> Describe(ClusterState before, ClusterState after, bool isDryRun)
    {
        Renames renames = Renames.Between(before, after);
        foreach ((string old, string name) in renames.Nodes.Where(n => before.Nodes[n.Key].Place == after.Nodes[n.Value].Place))
            yield return $"node {name} is the former {old}";
        foreach ((string old, string name) in renames.Services)
            yield return $"service {name} is the former {old}";
        foreach (NodeRecord old in before.Nodes.Values.Where(node => node.WeightOverride is not null))
        {
            if (after.FindNode(renames.OfNode(old.Name)) is { } node && DescribeWeight(before, after, old, node) is { } line)
                yield return $"node {node.Name}: {line}";
        }

        foreach (string line in DescribeWithdrawals(before, after).Concat(NewServices.Describe(before, after, notesEmpty: isDryRun)))
            yield return line;
        foreach (System.Net.IPAddress gone in ServiceAddresses.Floating(before).Except(ServiceAddresses.Floating(after)))
            yield return $"{gone} floats no more, which ends its open connections";
        ClusterState settled = isDryRun ? Settle(before, after) : after;
        foreach (ServiceRecord old in before.Services.Values.Where(s => s is { Definition.Scheduler: Scheduler.First, Chosen: not null }))
        {
            string name = renames.OfService(old.Name), verb = isDryRun ? "would change" : "changes";
            if (after.FindService(name) is not { Definition.Scheduler: Scheduler.First } service)
                continue;
            if (service.Chosen != renames.OfNode(old.Chosen!))
                yield return $"service {name}: the writer {verb} from {old.Chosen} to {service.Chosen ?? "no node"}";
            else if (service.Definition.PortOn(after.Nodes[service.Chosen].Port) != old.Definition.PortOn(before.Nodes[old.Chosen!].Port))
                yield return $"service {name}: open connections stay at the writer's former port; galectl disconnect ends them";
            if (settled.Services[name].Chosen is { } later && later != service.Chosen)
                yield return $"service {name}: the writer would change to {later} when that node passes its check";
        }
    }

    /// <summary>Returns the state in which the nodes have passed the checks that the last entry makes them wait for.</summary>
    internal static ClusterState Settle(ClusterState before, ClusterState after)
    {
        Renames renames = Renames.Between(before, after);
        Dictionary<string, NodeRecord> former = before.Nodes.Values.ToDictionary(node => renames.OfNode(node.Name));
        Transition t = new(after, after.AppliedIndex.Next(), new CommandEnvelope(new Batch([])));
        LogIndex entry = after.AppliedIndex;
        foreach (NodeRecord node in after.Nodes.Values.Where(node => node.LastChange == entry))
        {
            ImmutableArray<string> failed = former.GetValueOrDefault(node.Name) is { } old && old.Place == node.Place
                ? renames.OfServices(old.NotServing.RemoveAll(service => before.FindService(service)?.Includes(old) != true))
                : [];
            NodeRecord passed = node with
            {
                Phase = node.Phase == NodePhase.Probing ? NodePhase.Routable : node.Phase,
                NotServing = node.NotServing.RemoveAll(service => !failed.Contains(service)),
                DrainRequests = node.DrainRequests.RemoveAll(service => !failed.Contains(service)),
            };
            if (passed != node)
                t.PutNode(node, passed);
        }
        foreach (ServiceRecord service in t.State.Services.Values.Where(s => s.AwaitsFirstChoice && s.CheckChange == entry))
            t.PutService((service with { Pending = null }).Count(t.State.Nodes.Values));
        foreach (ServiceRecord service in t.State.Services.Values.Where(s => s.IsSwitching && s.CheckChange == entry))
        {
            t.PutService((service with { Pending = service.Pending! with { FormerNodes = null } }).Count(t.State.Nodes.Values));
            DepartureRules.Follow(t, service.Name, service);
        }
        foreach (NodeRecord node in t.State.Nodes.Values)
            ExpireLeft(t, node);
        t.AssignRings(after);
        return t.State;
    }

    /// <summary>Lets flow_grace pass for the services that no longer list a node since this moment.</summary>
    private static void ExpireLeft(Transition t, NodeRecord node)
    {
        if (node.Departures.Any(Expires))
            t.SetDepartures(node, [.. node.Departures.Select(left => Expires(left) ? left with { Since = null } : left)]);

        bool Expires(ServiceDeparture departure) => departure.Since == t.Now
            && t.State.FindService(departure.Service) is { Definition.FlowGraceMs: not ServiceDefinition.Forever } service
            && !service.Includes(node);
    }

    private static string? DescribeWeight(ClusterState before, ClusterState after, NodeRecord old, NodeRecord node)
    {
        if (node.WeightOverride is not { } ordered)
            return $"its own weight {node.Weight} applies, and replaces the weight {old.WeightOverride} of galectl node weight";
        bool isEdited = node.Weight != old.Weight || after.ServicesOf(node).Any(HasNewListedWeight);
        return isEdited ? $"the weight {ordered} of galectl node weight still applies, not that of the file" : null;

        bool HasNewListedWeight(ServiceRecord service) => service.Definition.Nodes.WeightOf(node.Name) is > 0 and var weight
            && weight != before.FindService(service.Name)?.Definition.Nodes.WeightOf(old.Name);
    }

    /// <summary>Returns the drains, weights, bans and blocks that operators have ordered.</summary>
    private static IEnumerable<string> OrdersIn(ClusterState state) =>
    [
        .. state.Nodes.Values.Where(node => node.Draining).Select(node => $"the drain of node {node.Name}"),
        .. state.Nodes.Values.Where(n => n.WeightOverride is not null).Select(n => $"the weight {n.WeightOverride} of node {n.Name}"),
        .. state.ForgottenDrains.Where(drain => drain.IsDrained).Select(drain => $"the drain of node {drain.Node}"),
        .. state.ForgottenDrains.Where(drain => drain.HasWeightZero).Select(drain => $"the weight 0 of node {drain.Node}"),
        .. state.Blacklist.Values.Where(entry => entry.Ordered).Select(entry => $"the ban of node {entry.Node}"),
        .. state.Blocks.Keys.Select(prefix => $"the block of {prefix}"),
    ];
}
