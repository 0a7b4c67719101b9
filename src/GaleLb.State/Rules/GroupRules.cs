using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Changes the services and nodes of one group, and keeps groups and files from taking each other's names.</summary>
internal static class GroupRules
{
    public static CommandAnswer Apply(Transition t, GroupCommand requested) =>
        t.Attempt(() => requested is ChangeGroup change ? Change(t, change, isTrial: false)! : Remove(t, requested));

    /// <summary>Refuses settings of files that have a name of a group's service, node or source.</summary>
    public static CommandAnswer? CheckFile(Transition t, ClusterSettings settings) =>
        FindTaken(t, settings, owner: "").Select(taken => taken.Refusal).FirstOrDefault();

    /// <summary>Runs a request about one service or node. If that changes a definition of a group, the group gets a new ETag.</summary>
    public static CommandAnswer Follow(Transition t, Command command, Func<CommandAnswer> rule)
    {
        ClusterState before = t.State;
        CommandAnswer answer = rule();
        if (before.GroupChangedBy(command) is { } group && (before.Services != t.State.Services || before.Nodes != t.State.Nodes))
            Outdate(t, group);
        return answer;
    }

    /// <summary>Gives a group a new ETag, so that commands which are based on the former one are refused.</summary>
    public static void Outdate(Transition t, GroupRecord group) =>
        t.State = t.State with { Groups = t.State.Groups.SetItem(group.Name, group with { LastChange = t.Index }) };

    /// <summary>Refuses a service or node whose name another owner has.</summary>
    public static CommandAnswer Taken(Transition t, string kind, string name, string owner) => t.Conflict(
        $"{kind} '{name}' {(owner.Length > 0 ? $"belongs to group '{owner}'" : "exists outside of groups")}", $"{kind}s.{name}.name");

    /// <inheritdoc cref="ChangeGroup.AnswerIfUnchanged"/>
    public static CommandAnswer? AnswerIfUnchanged(ClusterState state, ChangeGroup command) =>
        Change(new Transition(state, command.Seen, new CommandEnvelope(command)), command, isTrial: true) is { IsOk: true } answer
            ? answer : null;

    /// <param name="isTrial">Returns null instead of changing anything.</param>
    private static CommandAnswer? Change(Transition t, ChangeGroup command, bool isTrial)
    {
        string name = command.Group;
        GroupRecord? group = t.State.Groups.GetValueOrDefault(name);
        if (GroupRecord.CheckName(name) is { } wrong)
            return t.Invalid("name", wrong);
        if ((group?.LastChange ?? LogIndex.Zero) != command.Seen)
            return t.Stale($"group '{name}' has changed since index {command.Seen}");
        if (group is null && t.State.Groups.Count >= GroupRecord.GroupsMax)
            return t.Conflict($"at most {GroupRecord.GroupsMax} groups are possible");

        (object Definition, CommandAnswer Refusal)[] taken = [.. FindTaken(t, command.Changed, name)];
        List<CommandAnswer> refusals = [.. taken.Select(misfit => misfit.Refusal)];
        HashSet<object> refused = [.. taken.Select(misfit => misfit.Definition)];
        ImmutableArray<NodeSource> sources = [.. command.Changed.Sources.Where(source => !refused.Contains(source))];
        if (CheckSources(t, group, sources) is { } refusal)
            return refusal;
        DefinitionChange change = new(
            [.. command.Changed.Services.Where(s => !refused.Contains(s)).Select(s => s with { Group = name })],
            [.. command.Changed.Nodes.Where(n => !refused.Contains(n)).Select(n => n with { Group = name })],
            [.. command.RemovedServices.Distinct().Where(service => t.State.FindService(service)?.Definition.Group == name)],
            [.. FindLeaving(t.State, command, group?.Sources ?? [], sources)]);
        change = WithoutMisfits(t, change, refusals);
        CommandAnswer done = t.Ok() with { Items = [.. refusals.Take(Batch.CommandsMax)] };
        if (change.IsEmpty && group?.Sources.SequenceEqual(sources) == true)
            return t.Ok(TextCode.NothingToChange) with { Items = done.Items };
        if (isTrial)
            return null;
        GroupRecord changed = new(name, sources, t.Index) { AddressesChange = group?.AddressesChange ?? LogIndex.Zero };
        t.State = t.State with { Groups = t.State.Groups.SetItem(name, changed) };
        t.Record(EventKind.SettingsChanged, $"group {name}", TextCode.Ordered);
        return change.CarryOut(t, command.Overrides) ?? done;
    }

    /// <summary>A refused service keeps its former definition, which can be in the way of another one.</summary>
    private static DefinitionChange WithoutMisfits(Transition t, DefinitionChange change, List<CommandAnswer> refusals)
    {
        while (change.FindMisfits(t).ToArray() is { Length: > 0 } misfits)
        {
            refusals.AddRange(misfits.Select(misfit => misfit.Refusal));
            HashSet<object> refused = [.. misfits.Select(misfit => misfit.Definition)];
            change = change with
            {
                Services = change.Services.RemoveAll(refused.Contains),
                Nodes = change.Nodes.RemoveAll(refused.Contains),
            };
        }

        return change;
    }

    private static IEnumerable<string> FindLeaving(
        ClusterState state, ChangeGroup command, ImmutableArray<NodeSource> formerSources, ImmutableArray<NodeSource> sources)
    {
        HashSet<string> removed = [.. command.RemovedNodes];
        IEnumerable<NodeDefinition> ofGroup =
            state.Nodes.Values.Where(node => node.Group == command.Group).Select(node => node.Definition).OfType<NodeDefinition>();
        return ofGroup.Where(node => !sources.AnyOwns(node) && (removed.Contains(node.Name) || formerSources.AnyOwns(node)))
            .Select(node => node.Name);
    }

    private static CommandAnswer? CheckSources(Transition t, GroupRecord? group, ImmutableArray<NodeSource> sources)
    {
        foreach (NodeSource source in sources)
        {
            if (source.Check() is { } wrong)
                return t.Invalid($"nodes.{source.Name}.{wrong.Field}", wrong.Message);
        }

        int others = t.State.Groups.Values.Where(other => other != group).Sum(other => other.Sources.Length);
        return others + sources.Length > NodeSource.SourcesMax
            ? t.Conflict($"all groups together can have at most {NodeSource.SourcesMax} nodes with host, dns or file", "nodes") : null;
    }

    private static CommandAnswer Remove(Transition t, GroupCommand command)
    {
        if (!t.State.Groups.ContainsKey(command.Group))
            return t.NotFound($"no group is named '{command.Group}'");
        DefinitionChange change = new(
            [], [], [.. t.State.Services.Values.Where(s => s.Definition.Group == command.Group).Select(s => s.Name)],
            [.. t.State.Nodes.Values.Where(n => n.Group == command.Group).Select(n => n.Name)]);
        t.State = t.State with { Groups = t.State.Groups.Remove(command.Group), Bindings = t.State.Bindings.Remove(command.Group) };
        t.Record(EventKind.SettingsChanged, $"group {command.Group}", TextCode.Withdrawn);
        PoolRules.Release(t, t.State.Pools.Of(command.Group));
        CommandAnswer? refusal = change.CarryOut(t, command is RemoveGroup { Force: true } ? Overrides.Force : Overrides.None);
        LingeringRules.End(t, t.State.Lingering.Where(place => place.Group == command.Group));
        return refusal ?? t.Ok();
    }

    /// <summary>Returns the definitions whose names another owner has. Files also own the names that a command has removed.</summary>
    private static IEnumerable<(object Definition, CommandAnswer Refusal)> FindTaken(Transition t, ClusterSettings settings, string owner)
    {
        ClusterState state = t.State;
        Dictionary<string, string> services = state.Baseline.Services.ToDictionary(s => s.Name, _ => "", StringComparer.Ordinal);
        Dictionary<string, string> nodes = state.Baseline.Nodes.Select(n => n.Name).Concat(state.Baseline.Sources.Select(s => s.Name))
            .ToDictionary(name => name, _ => "", StringComparer.Ordinal);
        foreach (GroupRecord group in state.Groups.Values)
        {
            foreach (NodeSource source in group.Sources)
                nodes[source.Name] = group.Name;
        }

        foreach (ServiceDefinition service in settings.Services)
        {
            string? other = state.FindService(service.Name)?.Definition.Group ?? services.GetValueOrDefault(service.Name);
            if (Refuse("service", service.Name, other) is { } refusal)
                yield return (service, refusal);
        }

        NodeSource[] foreignSources = owner.Length == 0 ? [] : [.. state.OwnedSources.Where(s => s.Group != owner).Select(s => s.Source)];
        (object, string)[] named = [.. settings.Nodes.Select(n => (n, n.Name)), .. settings.Sources.Select(s => (s, s.Name))];
        foreach ((object node, string name) in named)
        {
            CommandAnswer? refusal = Refuse("node", name, nodes.GetValueOrDefault(name) ?? state.FindNode(name)?.Group);
            if (node is NodeDefinition && state.StateVersion >= StateVersions.SourceOwners)
                refusal ??= state.FindNode(name) is { } present ? Refuse("node", name, present.Group) : RefuseReserved(name);
            if (refusal is not null)
                yield return (node, refusal);
        }

        CommandAnswer? Refuse(string kind, string name, string? other) =>
            other is null || other == owner ? null : Taken(t, kind, name, other);

        // A group's node must not keep another owner's source from defining its own.
        CommandAnswer? RefuseReserved(string name)
        {
            NodeSource? source = foreignSources.FirstOrDefault(source => source.CouldName(name));
            return source is null ? null
                : t.Conflict($"the name '{name}' is reserved for the nodes of source '{source.Name}'", $"nodes.{name}.name");
        }
    }
}
