using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Nodes;
using GaleLb.State.Rules;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Released;

/// <summary>
/// Replaces the baseline without guards, as the second part of a bootstrap does, and as staged settings did before state version
/// <see cref="StateVersions.EditsOnce"/>.
/// </summary>
internal static class ReleasedOverlayRules
{
    public static void Activate(Transition t, ClusterSettings settings)
    {
        ClusterSettings old = t.State.Baseline;
        t.Record(EventKind.SettingsChanged, "baseline", ClusterRules.DescribeDifference(old, settings));
        t.State = FormerFiles.Add(t.State, old) with
        {
            Baseline = settings,
            Pools = t.State.Pools with { Defined = PoolRules.After(t.State, settings) },
            Floating = FloatingRules.After(t.State, settings),
            Staged = null,
            NodeHealth = settings.NodeHealth,
            SettingsLastChange = t.Index,
            // All voters have the new file.
            MemberFiles = t.State.MemberFiles.Clear(),
        };

        IEnumerable<string> leavingServices =
            old.Services.Select(s => s.Name).Where(name => Find(settings, name) is null && t.State.Services.ContainsKey(name));
        DefinitionChange change = new(
            [.. settings.Services.Where(service => IsNewOrChanged(old, service))], [.. settings.Nodes.Except(old.Nodes)],
            [.. leavingServices],
            [.. FindLeaving(t, old, settings)]);
        GracefulChange? graceful = GracefulChange.Begin(t, change with { FormerFile = old }, endsConnections: false);

        // Changes of a service at run time stay, unless the new files have a new definition of this service.
        foreach (ServiceDefinition service in old.Services)
        {
            if (Find(settings, service.Name) is null && t.State.FindService(service.Name) is { } gone)
                ServiceRules.Remove(t, gone);
        }

        foreach (ServiceDefinition service in settings.Services)
        {
            if (IsNewOrChanged(old, service))
                ServiceRules.Put(t, service);
        }

        foreach (string node in change.RemovedNodes)
            NodeCommandRules.Apply(t, new RemoveNode(node, Force: true));
        foreach (NodeDefinition node in settings.Nodes.Except(old.Nodes))
            DefinitionRules.Put(t, node);
        graceful?.Finish();
    }

    /// <summary>Returns the nodes that only the old settings define, also by their sources.</summary>
    private static string[] FindLeaving(Transition t, ClusterSettings old, ClusterSettings settings)
    {
        HashSet<string> gone = [.. old.Nodes.Select(n => n.Name).Except(settings.Nodes.Select(n => n.Name))];
        NodeSource[] sources = [.. old.Sources.ExceptBy(settings.Sources.Select(s => s.Name), s => s.Name)];
        bool sparesGroups = t.State.StateVersion >= StateVersions.SourceOwners;
        return [.. t.State.Nodes.Values.Where(Leaves).Select(n => n.Name)];

        bool Leaves(NodeRecord node)
        {
            if (!node.IsStatic || (sparesGroups && node.Group.Length > 0))
                return false;
            return gone.Contains(node.Name) || (node.Definition is { } defined && sources.Any(s => s.Owns(defined)));
        }
    }

    private static ServiceDefinition? Find(ClusterSettings settings, string name)
    {
        foreach (ServiceDefinition service in settings.Services)
        {
            if (service.Name == name)
                return service;
        }

        return null;
    }

    private static bool IsNewOrChanged(ClusterSettings old, ServiceDefinition service) => !service.Equals(Find(old, service.Name));

    /// <summary>
    /// Rejects settings that conflict with NAT source addresses, or with services which were added or changed at run time, and which the
    /// settings leave as they are.
    /// </summary>
    public static CommandAnswer? Check(Transition t, ClusterSettings settings)
    {
        if ((GroupRules.CheckFile(t, settings) ?? PoolRules.Check(t, PoolRules.After(t.State, settings))) is { } owned)
            return owned;
        ClusterSettings old = t.State.Baseline;
        ImmutableArray<ServiceDefinition> changed = [.. settings.Services.Where(s => IsNewOrChanged(old, s))];
        foreach (ServiceDefinition service in changed)
        {
            if (AddressRules.CheckService(t, service, $"services.{service.Name}.addresses") is { } taken)
                return taken;
        }

        IEnumerable<ServiceDefinition> kept = t.State.Services.Values.Select(s => s.Definition)
            .Where(s => Find(settings, s.Name) is { } next ? !IsNewOrChanged(old, next) : Find(old, s.Name) is null);
        if (FloatingRules.Check(t, FloatingRules.After(t.State, settings), changed.Concat(kept), t.State.Pools) is { } used)
            return used;
        if (CheckNodes(t, settings, changed) is { } refusal)
            return refusal;
        int rows = settings.Services.Sum(s => s.Rows);
        foreach (ServiceRecord present in t.State.Services.Values)
        {
            ServiceDefinition? next = Find(settings, present.Name);
            if (next is null ? Find(old, present.Name) is not null : IsNewOrChanged(old, next))
                continue;
            rows += next is null ? present.Endpoints.Length : Math.Max(0, present.Endpoints.Length - next.Rows);
            foreach (ServiceDefinition service in next is null ? settings.Services : changed)
            {
                if (ServiceCollision.Find(service, present.Definition) is { } where)
                {
                    return t.Conflict(
                        $"service '{present.Name}', {(next is null ? "added" : "changed")} at run time, is already at {where}",
                        $"services.{service.Name}.port");
                }
            }
        }

        int rowsMax = Forwarding.ForwardingTable.AddressesMaxIn(t.State.StateVersion);
        if (rows > rowsMax)
            return t.Conflict($"with the services added at run time there would be {rows} addresses; at most {rowsMax} are possible");
        int services = t.State.Services.Keys.Count(name => Find(settings, name) is not null || Find(old, name) is null)
            + changed.Count(s => t.State.FindService(s.Name) is null);
        return services <= Forwarding.ForwardingTable.ServicesMax
            ? null
            : t.Conflict(
                $"with those added at run time there would be {services} services; at most {Forwarding.ForwardingTable.ServicesMax} are "
                + "possible");
    }

    /// <summary>Checks the nodes of new settings beside those that were added or changed at run time.</summary>
    /// <param name="changed">The new and changed services.</param>
    private static CommandAnswer? CheckNodes(Transition t, ClusterSettings settings, ImmutableArray<ServiceDefinition> changed)
    {
        ClusterSettings old = t.State.Baseline;
        NodeDefinition[] defined = [.. settings.Nodes.Except(old.Nodes)];
        foreach (NodeDefinition node in defined)
        {
            if (DefinitionRules.Check(t, node, $"nodes.{node.Name}.") is { } refusal)
                return refusal;
        }

        HashSet<string> formerNodes = [.. FindLeaving(t, old, settings), .. defined.Select(n => n.Name)];
        IEnumerable<string> leavingServices = old.Services.Select(s => s.Name).Except(settings.Services.Select(s => s.Name));
        HashSet<string> formerServices = [.. leavingServices, .. changed.Select(s => s.Name)];
        IEnumerable<ServiceDefinition> keptServices =
            t.State.Services.Values.Select(s => s.Definition).Where(s => !formerServices.Contains(s.Name));
        IEnumerable<NodeDefinition> keptNodes =
            t.State.Nodes.Values.Select(n => n.Definition).OfType<NodeDefinition>().Where(n => !formerNodes.Contains(n.Name));
        NodeCollision? collision = NodeCollision.Find(
            keptServices.Concat(changed), keptNodes.Concat(defined));
        return collision is null ? null : t.Conflict(collision.Message, $"nodes.{collision.Node.Name}.port");
    }
}
