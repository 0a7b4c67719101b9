using System.Collections.Immutable;
using System.IO.Enumeration;
using GaleLb.State;
using GaleLb.State.Events;
using GaleLb.State.Nodes;
using static GaleLb.LoadBalancer.Rest.StateDocuments;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>
/// Filters lists of nodes and events by query parameters. A parameter takes several values, separated by commas, with <c>*</c>
/// for any characters. Case does not matter.
/// </summary>
internal static class ListFilter
{
    /// <summary>Suspect nodes also have the state routable.</summary>
    private const string Suspect = "suspect";
    private static readonly ImmutableArray<string> States = [.. Enum.GetValues<NodeState>().Select(Word), Suspect];
    private static readonly ImmutableArray<EventKind> Kinds = [.. Enum.GetValues<EventKind>()];

    /// <summary>Nodes by <c>state</c>, <c>service</c> and <c>name</c>.</summary>
    public static Func<NodeRecord, bool> OfNodes(HttpRequest request, ClusterState state)
    {
        string[] states = Read(request, "state", States);
        string service = request.Query["service"].ToString();
        if (service.Length > 0 && state.FindService(service) is null)
            throw Problem.NotFound("service", service, state.Services.Keys);
        string[] names = Read(request, "name");
        return node => (states.Length == 0 || Matches(states, Word(node.State)) || node.IsSuspect && Matches(states, Suspect))
            && (service.Length == 0 || state.Services[service].Includes(node))
            && (names.Length == 0 || Matches(names, node.Name));
    }

    /// <summary>Events by <c>kind</c>, <c>node</c> and <c>service</c>.</summary>
    public static Func<StateEvent, bool> OfEvents(HttpRequest request)
    {
        string[] patterns = Read(request, "kind", [.. Kinds.Select(Word)]);
        HashSet<EventKind> kinds = [.. Kinds.Where(kind => patterns.Length == 0 || Matches(patterns, Word(kind)))];
        string[] nodes = Read(request, "node"), services = Read(request, "service");
        return e => kinds.Contains(e.Kind)
            && (nodes.Length == 0 || e.Kind is >= EventKind.NodeRegistered and < EventKind.ServiceAdded && Matches(nodes, e.Subject))
            && (services.Length == 0 || e.Kind is >= EventKind.ServiceAdded and < EventKind.ClientsBlocked && Matches(
                services, e.Subject));
    }

    private static string[] Read(HttpRequest request, string key, ImmutableArray<string> known)
    {
        string[] patterns = Read(request, key);
        return patterns.FirstOrDefault(pattern => !known.Any(word => Matches([pattern], word))) is { } unknown
            ? throw Problem.Invalid(key, $"\"{unknown}\": one or more of {string.Join(", ", known)} expected")
            : patterns;
    }

    private static string[] Read(HttpRequest request, string key) =>
        request.Query[key].ToString().Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private static bool Matches(string[] patterns, string word) =>
        patterns.Any(pattern => FileSystemName.MatchesSimpleExpression(pattern, word, ignoreCase: true));
}
