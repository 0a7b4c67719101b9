using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Rules;

/// <summary>
/// Refuses a change that would give the server of one service to a further one, although neither the node nor that service names the
/// other. Nodes that are new serve what their definitions say, and present memberships stay.
/// </summary>
internal static class SharedNodeRules
{
    private const int NamesMax = 5;

    /// <summary>Runs the rule of a command, and discards its result if that shares nodes unasked.</summary>
    public static CommandAnswer Guard(Transition t, Command command, Func<Transition, Command, CommandAnswer> rule)
    {
        if (t.State.StateVersion < StateVersions.SafeDefaults || !MayShare(command))
            return rule(t, command);
        ClusterState before = t.State;
        bool namesService = command is not (ServiceCommand or DefineNode);
        return t.Attempt(() => rule(t, command) is var answer && answer.IsOk ? Refuse(t, before, namesService) ?? answer : answer);
    }

    private static bool MayShare(Command command) =>
        command is AddService or ReplaceService or DefineNode or ChangeGroup or BaselineChange or SwitchSettings;

    /// <param name="namesService">Whether the field of a refusal is a key of a whole file.</param>
    private static CommandAnswer? Refuse(Transition t, ClusterState before, bool namesService)
    {
        Renames renames = Renames.Between(before, t.State);
        ImmutableSortedDictionary<string, ServiceDefinition> staying = before.Services.Values
            .Where(service => t.State.Services.ContainsKey(renames.OfService(service.Name)))
            .ToImmutableSortedDictionary(service => renames.OfService(service.Name), service => service.Definition, StringComparer.Ordinal);
        NodeRecord[] unlisted = [.. before.Nodes.Values.Where(old => Present(old) is { Services.IsEmpty: true })];
        NodeRecord[] newlyUnlisted = Array.FindAll(unlisted, old => !old.Services.IsEmpty);
        foreach (ServiceDefinition service in t.State.Services.Values.Select(s => s.Definition).Where(s => s.Nodes.IsEmpty))
        {
            ServiceDefinition? former = staying.GetValueOrDefault(service.Name);
            List<(string Node, string Owner)> gained = [];
            foreach (NodeRecord old in former is { Nodes.IsEmpty: true } ? newlyUnlisted : unlisted)
            {
                if (former?.Includes(old) == true || OwnerOf(old) is not { } owner)
                    continue;
                NodeRecord node = FollowSource(t, Present(old)!);
                if (node.Services.IsEmpty && service.Includes(node) && service.BackupIndexOf(node.Name) < 0)
                    gained.Add((node.Name, owner));
            }

            if (gained.Count > 0)
                return t.Conflict(Describe(service.Name, gained), namesService ? $"services.{service.Name}.nodes" : "");
        }

        return null;

        NodeRecord? Present(NodeRecord old) => t.State.FindNode(renames.OfNode(old.Name));

        string? OwnerOf(NodeRecord old) => staying.FirstOrDefault(service => service.Value.Includes(old)).Key;
    }

    /// <summary>Gives a node the list that its source has just got. The leader would do so only after the new service has begun.</summary>
    private static NodeRecord FollowSource(Transition t, NodeRecord node)
    {
        if (node.Definition is not { } definition)
            return node;
        if (t.State.SourcesOf(node.Group).FirstOrDefault(source => source.Owns(definition)) is { Services.IsEmpty: false } own)
            DefinitionRules.Put(t, definition with { Services = own.Services });
        return t.State.Nodes[node.Name];
    }

    private static string Describe(string service, List<(string Node, string Owner)> gained)
    {
        string owner = gained[0].Owner, more = gained.Count > NamesMax ? $" and {gained.Count - NamesMax} more" : "";
        return $"service '{service}' would get the servers of service '{owner}', because these have no list of services: "
            + $"{string.Join(", ", gained.Take(NamesMax).Select(one => one.Node))}{more}. Give them one, such as services = [\"{owner}\"], "
            + $"or list the nodes of '{service}'; with nodes = [\"*\"], it takes all nodes";
    }
}
