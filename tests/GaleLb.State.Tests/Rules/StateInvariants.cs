using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.State.Tests.Rules;

/// <summary>Checks properties that hold in every state, by computing derived data again.</summary>
internal static class StateInvariants
{
    /// <summary>The maximum number of services at the same time in the tested histories.</summary>
    private const int ServicesMost = 4;

    public static void Check(ClusterState before, ClusterState after)
    {
        CheckTally(after);
        CheckPlaces(before, after);
        CheckRings(before, after);
        CheckBlacklist(after);
        CheckPending(after);
        if (after.StateVersion >= 4)
            CheckLastNodes(after);
    }

    /// <summary>A restore brings the ring ids of its backup, so only the new state is checked for those.</summary>
    public static void CheckRestored(ClusterState before, ClusterState after)
    {
        CheckPlaces(before, after);
        Check(after, after);
    }

    private static void CheckTally(ClusterState state)
    {
        NodeRecord[] nodes = [.. state.Nodes.Values];
        int Count(NodeState of) => nodes.Count(n => n.State == of);
        NodeTally expected = new(
            nodes.Length, Count(NodeState.Probing), Count(NodeState.Routable), Count(NodeState.Draining), Count(NodeState.Blacklisted),
            Count(NodeState.Down), nodes.Count(n => n.IsSuspect), nodes.Count(n => n.InRing))
        {
            Failing = nodes.Count(n => n.State == NodeState.Routable && n.NotServing.Except(n.DrainRequests).Any()),
            Stopped = nodes.Count(n => n.HasStopped),
            Spared = nodes.Count(n => n.IsSpared && n.IsSuspect && n.InRing),
        };
        if (state.Tally != expected)
            Assert.Fail($"tally {state.Tally} but {expected}");
    }

    private static void CheckPlaces(ClusterState before, ClusterState after)
    {
        NodePlace[] held = [.. after.Nodes.Values.Where(n => n.Place is not null).Select(n => n.Place!)];
        NodePlace[] all = [.. held, .. after.Retired.Values.Select(r => r.Place), .. after.Lingering.Select(r => r.Place)];
        Assert.Equal(all.Length, all.Select(p => p.Index).Distinct().Count());
        Assert.Equal(all.Length, all.Select(p => p.Generation).Distinct().Count());
        NodeRecord[] holders = [.. after.Nodes.Values.Where(n => n.Place is not null).OrderBy(n => IpKey.Of(n.Place!.Address))];
        Assert.Equal(holders.Select(n => n.Name), after.AddressHolders.Select(h => h.Node));
        foreach (IGrouping<IPAddress, NodeRecord> neighbours in holders.GroupBy(n => n.Place!.Address).Where(at => at.Count() > 1))
            Assert.All(neighbours, n => Assert.True(n.IsStatic, n.ToString()));
        Assert.DoesNotContain(after.Retired.Values, retired => after.NodesAt(retired.Place.Address).Any());
        Assert.Null(
            NodeCollision.Find(
                after.Services.Values.Select(s => s.Definition), after.Nodes.Values.Select(n => n.Definition).OfType<NodeDefinition>()));

        // A place is either unchanged, or new with a generation above all previous ones.
        NodePlace[] old = [.. before.Nodes.Values.Where(n => n.Place is not null).Select(n => n.Place!), .. before.Retired.Values.Select(
            r => r.Place), .. before.Lingering.Select(r => r.Place)];
        uint highest = old.Length == 0 ? 0 : old.Max(p => p.Generation.Value);
        foreach (NodePlace place in all)
        {
            if (!old.Contains(place) && place.Generation.Value <= highest)
                Assert.Fail($"{place} is new and not above generation {highest}");
        }
    }

    private static void CheckRings(ClusterState before, ClusterState after)
    {
        foreach (ServiceRecord service in after.Services.Values)
        {
            string[] members = Members(after, service.Name);
            Assert.Equal(members.Length, service.Input.Nodes);
            Assert.Equal(members.Length == 0, service.Ring is null);
            foreach (ServiceRecord other in after.Services.Values)
            {
                if (service.Ring is not null)
                    Assert.Equal(members.SequenceEqual(Members(after, other.Name)), service.Ring == other.Ring);
            }

            if (before.FindService(service.Name) is { Ring: not null } was && members.Length > 0)
                Assert.Equal(members.SequenceEqual(Members(before, service.Name)), was.Ring == service.Ring);
        }

        ImmutableSortedDictionary<uint, int> users = after.Services.Values.Where(s => s.Ring is not null)
            .GroupBy(s => s.Ring!.Value.Value).ToImmutableSortedDictionary(g => g.Key, g => g.Count());
        Assert.Equal(users, after.Rings.Values.ToImmutableSortedDictionary(r => r.Id.Value, r => r.Services));
        Assert.All(users.Keys, id => Assert.InRange(id, 1u, 2u * ServicesMost));

        // In two successive tables, a ring id has only one content.
        foreach ((RingInput input, RingUse use) in after.Rings)
            Assert.DoesNotContain(before.Rings, r => r.Value.Id == use.Id && r.Key != input);
    }

    private static void CheckPending(ClusterState state)
    {
        foreach (NodeRecord node in state.Nodes.Values)
            Assert.Empty(node.Closed.Except(ProbedServices.InUseDespiteFailure(state, node).Select(service => service.Name)));
        Assert.All(state.Services.Values.Where(service => service.IsSwitching), service => Assert.Null(service.Forwarded.Check()));
    }

    private static void CheckBlacklist(ClusterState state)
    {
        foreach (NodeRecord node in state.Nodes.Values)
            Assert.Equal(state.Blacklist.ContainsKey(node.Name), node.Phase == NodePhase.Blacklisted);
        Assert.All(state.Nodes.Values.Where(n => n.Phase != NodePhase.Blacklisted),
            n => Assert.True(n.Phase == NodePhase.Down == (n.DownReason != DownReason.None), n.ToString()));
        Assert.All(state.Nodes.Values, n => Assert.True(!n.IsSuspect || n.Phase == NodePhase.Routable, n.ToString()));
    }

    /// <summary>
    /// Checks that each service has a node that passes its checks, if there is one. Either such a node is in the ring, or no node that
    /// could serve is blacklisted because of failures, so that the first one that passes its checks gets traffic.
    /// </summary>
    private static void CheckLastNodes(ClusterState state)
    {
        foreach (string service in state.Services.Keys)
        {
            ImmutableArray<string> backups = state.Services[service].Definition.BackupNodes;
            if (state.Services[service].Pending is { IsNew: true })
                continue;
            NodeRecord[] listed = Listed(state, service);
            if (listed.Any(n => n.InRing && !n.IsSuspect && n.Passes(service) && !backups.Contains(n.Name)))
                continue;
            foreach (NodeRecord node in listed)
            {
                bool couldServe = node.Place is not null && !node.Draining && node.EffectiveWeight > 0 && node.Passes(service);
                if (couldServe && state.Blacklist.TryGetValue(node.Name, out BlacklistEntry? entry) && !entry.Ordered)
                    Assert.Fail($"service {service} has no node, and {node.Name} is blacklisted: {entry.Reason}");
            }
        }
    }

    /// <summary>Returns all data of the nodes that affects a ring.</summary>
    private static string[] Members(ClusterState state, string service)
    {
        ServiceDefinition defined = state.Services[service].Definition;
        if (state.Services[service].Pending is { IsNew: true })
            return [];
        bool usesLoad = defined.Scheduler == Scheduler.LeastLoad;
        NodeRecord[] able = [.. Listed(state, service).Where(
            n => n.Phase == NodePhase.Routable && !n.Draining && n.Place is not null && n.EffectiveWeight > 0)];
        NodeRecord[] serving = [.. able.Where(n => n.Passes(service) && !n.Bypassed.Contains(service))];
        NodeRecord[] regular = [.. serving.Where(n => !defined.BackupNodes.Contains(n.Name))];
        NodeRecord[] members = serving.Length == 0 ? [.. able.Where(n => n.Passes(service) || n.DrainRequests.Contains(service))]
            : regular.Length < defined.MinNodes ? serving : regular;
        if (members.Length == 0 && defined.KeepsFailedNodes)
            members = [.. able.Where(n => n.Offers(service) && !n.Closed.Contains(service) && !defined.BackupNodes.Contains(n.Name))];
        string? chosen = state.Services[service].Chosen;
        if (defined.Scheduler == Scheduler.First)
        {
            // Only a node that is about to pass its checks can delay the choice.
            Assert.True(chosen is not null || members.Length == 0 || state.Tally.Probing > 0);
            members = [.. able.Where(n => n.Name == chosen)];
        }
        else if (defined.BackupUse == BackupUse.First && regular.Length == 0 && serving.Length > 0)
        {
            members = [members.Single(n => n.Name == chosen)];
        }

        return
        [
            .. members.Select(
                n => $"{defined.Scheduler} {n.Name} {n.Place!.Index.Value} {n.EffectiveWeight}{(usesLoad ? $" {n.LoadShare} %" : "")} "
                + $"{state.Services[service].PercentOf(n)}"),
        ];
    }

    /// <summary>Returns the nodes that a service admits. The histories have no patterns, and no weights but 0.</summary>
    private static NodeRecord[] Listed(ClusterState state, string service)
    {
        ServiceDefinition defined = state.Services[service].Forwarded;
        return [.. state.Nodes.Values.Where(
            n => defined.Nodes.IsEmpty || defined.Nodes.Items.Contains(new(n.Name)) || defined.BackupNodes.Contains(n.Name))];
    }
}
