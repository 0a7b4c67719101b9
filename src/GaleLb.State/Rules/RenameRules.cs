using System.Collections.Immutable;
using GaleLb.State.Events;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Changes only the names of nodes and services. The usual rules then make the other changes of the same entry.</summary>
internal static class RenameRules
{
    public static Renames Apply(Transition t, DefinitionChange change)
    {
        ClusterState before = t.State;
        HashSet<string> defined = [.. change.Nodes.Select(node => node.Name)];
        // A ban or a drain outlasts its node. A name that has one therefore takes over nothing.
        bool HasOrders(string name) => before.Blacklist.ContainsKey(name) || before.FindForgottenDrain(name) is not null;
        Renames renames = Renames.None
            .WithServices(
                change.RemovedServices.Select(name => before.Services[name].Definition),
                change.Services.Where(service => before.FindService(service.Name) is null))
            .WithNodes(
                change.RemovedNodes.Except(defined).Select(name => before.Nodes[name].Definition).OfType<NodeDefinition>(),
                change.Nodes.Where(node => before.FindNode(node.Name) is null && !HasOrders(node.Name)));
        if (renames.Nodes.IsEmpty && renames.Services.IsEmpty)
            return renames;

        HashSet<string> inFile = [.. before.Baseline.Nodes.Select(node => node.Name)];
        foreach (NodeRecord node in before.Nodes.Values)
            RenameNode(t, node, renames, defined.Contains(renames.OfNode(node.Name)) || FollowsServices(before, node, renames, inFile));
        t.State = t.State with { Ejections = renames.ApplyTo(before.Ejections) };
        foreach (ServiceRecord service in before.Services.Values)
            RenameService(t, service, renames, before);
        foreach ((string old, string name) in renames.Services)
            FollowMembers(t, before.Services[old], name, renames, before);

        // A service that the change leaves alone gets its own lists back. They may match other nodes now.
        HashSet<string> changed = [.. change.RemovedServices, .. change.Services.Select(service => service.Name)];
        foreach (ServiceRecord service in before.Services.Values.Where(service => !changed.Contains(service.Name)))
            ServiceRules.Put(t, service.Definition);
        return renames;
    }

    /// <summary>
    /// Whether a node that the change does not define gets the new names of its services: one of a source that has them, and one that a
    /// command has defined for services outside of groups.
    /// </summary>
    private static bool FollowsServices(ClusterState state, NodeRecord node, Renames renames, HashSet<string> inFile)
    {
        string[] renamed = [.. node.Services.Where(renames.Services.ContainsKey)];
        if (renamed.Length == 0 || node.Definition is not { } definition || inFile.Contains(node.Name))
            return false;
        if (state.SourcesOf(node.Group).FirstOrDefault(source => source.Owns(definition)) is { } own)
            return renamed.Select(renames.OfService).Any(own.Offers);
        return node.Group.Length == 0 && state.Services[renamed[0]].Definition.Group.Length == 0;
    }

    private static void RenameNode(Transition t, NodeRecord node, Renames renames, bool followsServices)
    {
        NodeRecord after = renames.ApplyTo(node) with { Services = followsServices ? renames.OfServices(node.Services) : node.Services };
        if (after != node)
            t.Overwrite(node, after);
        if (after.Name == node.Name)
            return;
        LingeringPlace[] left = [.. LingeringRules.Of(t.State, node.Name, node.Group)];
        t.State = t.State with { Lingering = t.State.Lingering.Except(left).Union(left.Select(p => p with { Name = after.Name })) };
        if (t.State.Blacklist.GetValueOrDefault(node.Name) is { } ban)
        {
            ban = ban with { Node = after.Name, LastChange = t.Index };
            t.State = t.State with { Blacklist = t.State.Blacklist.Remove(node.Name).Add(after.Name, ban) };
        }
        t.Record(EventKind.NodeRemoved, node.Name, new(TextCode.RenamedTo, after.Name));
        t.Record(EventKind.NodeRegistered, after.Name, new(TextCode.RenamedFrom, node.Name));
    }

    private static void RenameService(Transition t, ServiceRecord service, Renames renames, ClusterState before)
    {
        ServiceRecord after = service;
        if (renames.Nodes.Any(names => Listing(service.Definition, names.Key) != Listing(service.Definition, names.Value)))
            after = after with { Definition = WithSameMembers(service.Definition, renames, before), LastChange = t.Index };
        if (service.Pending?.FormerNodes is { } used && renames.Nodes.Any(names => used.IndexOf(names.Key) != used.IndexOf(names.Value)))
        {
            NodeList spelled = WithSameMembers(service.Forwarded, renames, before).Nodes;
            after = after with { Pending = service.Pending with { FormerNodes = spelled.Check() is null ? spelled : used } };
        }
        if (renames.Services.TryGetValue(service.Name, out string? name))
        {
            // Results that are under way name failures by the former name, so they must bring no node into the ring.
            after = after with
            {
                Definition = after.Definition with { Name = name },
                Ring = null,
                LastChange = t.Index,
                CheckChange = t.Index,
            };
            t.DropService(service);
            t.Record(EventKind.ServiceRemoved, service.Name, new(TextCode.RenamedTo, name));
            t.Record(EventKind.ServiceAdded, name, new(TextCode.RenamedFrom, service.Name));
        }
        t.PutService(renames.ApplyTo(after, t.State));
    }

    private static (int Listed, int Backup) Listing(ServiceDefinition service, string node) =>
        (service.Nodes.IndexOf(node), service.BackupIndexOf(node));

    /// <summary>
    /// Spells out the lists of a service with the new names. <see cref="ServiceRules.Put"/> replaces them within the same entry, and sees
    /// by them which nodes really join or leave.
    /// </summary>
    private static ServiceDefinition WithSameMembers(ServiceDefinition service, Renames renames, ClusterState before)
    {
        ImmutableArray<ListedNode> listed =
            [.. Matching(service.Nodes.IndexOf).Select(node => new ListedNode(renames.OfNode(node), service.Nodes.WeightOf(node)))];
        if (listed.IsEmpty && !service.Nodes.IsEmpty)
            listed = [new(ListedNode.NoNode)];
        return service with { Nodes = new(listed), BackupNodes = [.. Matching(service.BackupIndexOf).Select(renames.OfNode)] };

        IEnumerable<string> Matching(Func<string, int> position) => before.Nodes.Keys.Where(node => position(node) >= 0).OrderBy(position);
    }

    /// <summary>A node that offers only one of the two names of a service leaves it, or joins it and waits for its check.</summary>
    private static void FollowMembers(Transition t, ServiceRecord former, string name, Renames renames, ClusterState before)
    {
        ServiceRecord service = t.State.Services[name];
        foreach (NodeRecord old in before.Nodes.Values)
        {
            NodeRecord node = t.State.Nodes[renames.OfNode(old.Name)];
            if (former.Includes(old) == service.Includes(node))
                continue;
            if (former.Includes(old))
            {
                t.PutNode(node with { Departures = DepartureRules.WithLeft(node, service, t.Now) }, node with
                {
                    DrainRequests = node.DrainRequests.Remove(name),
                    IsDrainRequested = false,
                });
            }
            else if (service.Definition.CheckIn(t.State.StateVersion) is not null)
            {
                IEnumerable<string> known = node.NotServing.Where(t.State.Services.ContainsKey);
                t.PutNode(node, node with { NotServing = NodeDescription.Canonical([.. known, name]) });
                SecondAddressRules.Await(t, t.State.Nodes[node.Name], [service]);
            }
        }
    }
}
