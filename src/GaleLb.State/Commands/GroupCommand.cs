using System.Collections.Immutable;
using GaleLb.State.Log;
using GaleLb.State.Rules;
using GaleLb.State.Settings;

namespace GaleLb.State.Commands;

/// <summary>A request about all services and nodes of a group. Requires state version <see cref="StateVersions.Groups"/>.</summary>
public abstract record GroupCommand(CommandKind Kind, string Group) : Command(Kind);

/// <summary>
/// Creates or changes a group. A replica has compared the request with the group, and the command has only the difference. The items of
/// the answer are the refusals of single services and nodes, which do not keep the others from being taken.
/// </summary>
/// <param name="Seen">The last change of the group that it was compared with; zero for a new one.</param>
/// <param name="Request">A hash of the whole request, by which a repeated one is recognized.</param>
/// <param name="Changed">The new and changed services and nodes, and all sources.</param>
public sealed record ChangeGroup(
    string Group, Overrides Overrides, LogIndex Seen, ulong Request, ClusterSettings Changed, ImmutableArray<string> RemovedServices,
    ImmutableArray<string> RemovedNodes) : GroupCommand(CommandKind.ChangeGroup, Group)
{
    /// <summary>Returns the command that gives a group these definitions.</summary>
    /// <param name="kept">Names that are neither changed nor removed, as "services.web" or "nodes.web-1".</param>
    public static ChangeGroup To(
        ClusterSettings wanted, IReadOnlySet<string> kept, ClusterState state, string group, ulong request, Overrides overrides)
    {
        ClusterSettings present = SettingsInEffect.Of(state, group);
        ClusterSettings changed = new(new NodeHealthSettings(), [.. wanted.Services.Where(
            s => state.FindService(s.Name)?.Definition is not { } now || now.Group != group || !s.Describes(now))])
        {
            Nodes = [.. wanted.Nodes.Except(present.Nodes)],
            Sources = [.. wanted.Sources.OrderBy(source => source.Name, StringComparer.Ordinal)],
        };
        return new ChangeGroup(
            group, overrides, state.Groups.GetValueOrDefault(group)?.LastChange ?? LogIndex.Zero, request, changed,
            Missing("services", present.Services.Select(s => s.Name), wanted.Services.Select(s => s.Name)),
            Missing("nodes", present.Nodes.Select(n => n.Name), wanted.Nodes.Select(n => n.Name)));

        ImmutableArray<string> Missing(string section, IEnumerable<string> now, IEnumerable<string> next) =>
            [.. now.Except(next, StringComparer.Ordinal).Where(name => !kept.Contains($"{section}.{name}"))];
    }

    /// <summary>
    /// Returns the answer if the group exists and the command would change nothing, because all its definitions are in effect or would be
    /// refused; otherwise null.
    /// </summary>
    public CommandAnswer? AnswerIfUnchanged(ClusterState state) => GroupRules.AnswerIfUnchanged(state, this);

    internal override Command WithoutCircumstances() =>
        new ChangeGroup(Group, Overrides, LogIndex.Zero, Request, new(new NodeHealthSettings(), []), [], []);
}

/// <summary>Removes a group with its services, nodes and sources.</summary>
public sealed record RemoveGroup(string Group, bool Force) : GroupCommand(CommandKind.RemoveGroup, Group);
