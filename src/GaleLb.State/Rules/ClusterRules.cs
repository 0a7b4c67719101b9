using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Bootstrap, state versions, and the settings with their baselines.</summary>
internal static class ClusterRules
{
    public static CommandAnswer ApplyBootstrap(Transition t, Bootstrap command)
    {
        if (t.State.IsBootstrapped)
            return CompleteBootstrap(t, command);
        if (command.ClusterId.IsNone)
            return t.Invalid("cluster_id", "a cluster id is not zero");
        if (CheckSettings(t, command.Settings) is { } refusal)
            return refusal;
        t.State = t.State with
        {
            ClusterId = command.ClusterId,
            HashSeed = command.HashSeed,
            NodeHealth = command.Settings.NodeHealth,
            Baseline = command.Settings,
            Pools = PoolState.Empty with { Defined = PoolRules.After(t.State, command.Settings) },
            Floating = FloatingRules.After(t.State, command.Settings),
            SettingsLastChange = t.Index,
        };
        t.Record(EventKind.ClusterFounded, command.ClusterId.ToString(), new(TextCode.ServiceCount, command.Settings.Services.Length));
        foreach (ServiceDefinition service in command.Settings.Services)
            ServiceRules.Add(t, service);
        return t.Ok();
    }

    /// <summary>Adds the part of the leader's configuration file that the first state version could not store.</summary>
    private static CommandAnswer CompleteBootstrap(Transition t, Bootstrap command)
    {
        bool canRepeat = t.State.StateVersion >= StateVersions.RepeatedBootstrap && t.State.IsBootstrapIncomplete;
        if (!canRepeat || command.ClusterId != t.State.ClusterId)
            return t.Conflict($"the cluster is already bootstrapped, with id {t.State.ClusterId}");
        if ((CheckSettings(t, command.Settings) ?? CheckOverlay(t, command.Settings)) is { } refusal)
            return refusal;
        Activate(t, command.Settings);
        return t.Ok();
    }

    public static CommandAnswer Apply(Transition t, Command command) => command switch
    {
        RaiseStateVersion raise => Raise(t, raise),
        StageSettings stage => Stage(t, stage),
        UnstageSettings => Unstage(t),
        SwitchSettings change => Switch(t, change),
        RecordMemberCommand record => Record(t, record),
        _ => t.Invalid("kind", $"{command.Kind} has no rule"),
    };

    private static CommandAnswer Raise(Transition t, RaiseStateVersion command)
    {
        if (command.Version <= t.State.StateVersion)
            return t.Conflict($"the state already has version {t.State.StateVersion}");
        ServiceCheckRules.NoteAddedChecks(t, t.State.StateVersion, command.Version);
        t.State = t.State with { StateVersion = command.Version };
        t.Record(EventKind.StateVersionRaised, "", new(TextCode.VersionRaised, command.Version));
        return t.Ok();
    }

    private static CommandAnswer Record(Transition t, RecordMemberCommand command)
    {
        uint versionMin = command.Request switch
        {
            MemberRequestKind.None => StateVersions.MemberCommands,
            MemberRequestKind.MoveConsensus => StateVersions.EngineMove,
            _ => StateVersions.MemberRequests,
        };
        if (t.State.StateVersion < versionMin)
        {
            return t.Conflict(
                $"requests about members are recorded from state version {versionMin} on; the current version is {t.State.StateVersion}");
        }

        if (command.Member.Length > NameRules.TextMax || command.Text.Length > NameRules.TextMax)
            return t.Invalid("order", $"at most {NameRules.TextMax} characters expected");
        t.Record(EventKind.MemberOrdered, command.Member, command.Text, command.Request);
        return t.Ok();
    }

    private static CommandAnswer Stage(Transition t, StageSettings command)
    {
        if ((CheckSettings(t, command.Settings) ?? CheckOverlay(t, command.Settings)) is { } refusal)
            return refusal;
        t.State = t.State with { Staged = new StagedSettings(command.Settings, t.Index), SettingsLastChange = t.Index };
        t.Record(EventKind.SettingsChanged, "staged", DescribeDifference(t.State.Baseline, command.Settings));
        return t.Ok();
    }

    private static CommandAnswer Unstage(Transition t)
    {
        if (t.State.Staged is null)
            return t.NotFound("no settings are staged");
        t.State = t.State with { Staged = null, SettingsLastChange = t.Index };
        t.Record(EventKind.SettingsChanged, "staged", TextCode.Withdrawn);
        return t.Ok();
    }

    private static CommandAnswer Switch(Transition t, SwitchSettings command)
    {
        if (t.State.Staged is not { } staged)
            return t.NotFound("no settings are staged");
        if (staged.Index != command.Staged)
            return t.Stale($"the settings were staged at index {staged.Index}, not at {command.Staged}");
        if (CheckOverlay(t, staged.Settings) is { } refusal)
            return refusal;
        Activate(t, staged.Settings);
        return t.Ok();
    }

    public static void Activate(Transition t, ClusterSettings settings)
    {
        ClusterSettings old = t.State.Baseline;
        t.Record(EventKind.SettingsChanged, "baseline", DescribeDifference(old, settings));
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

    private static CommandAnswer? CheckSettings(Transition t, ClusterSettings settings) =>
        settings.Check(t.State.StateVersion, mayNameOthers: t.State.StateVersion >= StateVersions.AppliedFiles) is { } wrong
            ? t.Invalid(wrong.Field, wrong.Message) : null;

    /// <summary>
    /// Rejects settings that conflict with NAT source addresses, or with services which were added or changed at run time, and which the
    /// settings leave as they are.
    /// </summary>
    private static CommandAnswer? CheckOverlay(Transition t, ClusterSettings settings)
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

    public static StateText DescribeDifference(ClusterSettings from, ClusterSettings to)
    {
        StateText[] differences = [.. SettingsDigest.Differences(from, to).Take(StateText.DifferencesMax).Select(d =>
            new StateText(TextCode.KeyDiffers, d.Key, d.Ours ?? (StateText)TextCode.Absent, d.Theirs ?? (StateText)TextCode.Absent))];
        return differences.Length == 0 ? TextCode.NoKeyDiffers : new StateText(TextCode.Differences, differences);
    }
}
