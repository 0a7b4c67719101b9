using System.Collections.Immutable;
using System.IO.Enumeration;
using GaleLb.State;
using GaleLb.State.Blocks;
using GaleLb.State.Events;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using static GaleLb.LoadBalancer.Documents.StateDocuments;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>
/// Filters lists by query parameters. A parameter takes several values, separated by commas, with <c>*</c>
/// for any characters. Case does not matter.
/// </summary>
internal static class ListFilter
{
    /// <summary>Suspect and failing nodes also have the state routable.</summary>
    private const string Suspect = "suspect", Failing = "failing";
    private static readonly ImmutableArray<string> States = [.. Enum.GetValues<NodeState>().Select(Word), Suspect, Failing];
    private static readonly ImmutableArray<string> ServiceStates = ["serving", "on_backup", "checking", "no_nodes"];
    private static readonly ImmutableArray<string> NodeFilters = ["state", "service", "name", "search"];
    private static readonly ImmutableArray<EventKind> Kinds = [.. Enum.GetValues<EventKind>()];

    /// <summary>Nodes by <c>state</c>, <c>service</c>, <c>name</c> and <c>search</c>.</summary>
    /// <param name="current">Returns the state that the nodes are from.</param>
    public static Func<NodeRecord, bool> OfNodes(HttpRequest request, Func<ClusterState> current)
    {
        ClusterState state = current();
        Func<string, bool> hasState = OfWords(request, "state", States);
        Func<NodeRecord, bool> isFound = Search<NodeRecord>(
            request,
            n => [n.Name, .. n.Places.Select(place => $"{place.Address}"), ReasonOf(n, current()), .. n.Services, .. n.NotServing]);
        string service = request.Query["service"].ToString();
        if (service.Length > 0 && state.FindService(service) is null)
            throw Problem.NotFound("service", service, state.Services.Keys);
        string[] names = Read(request, "name");
        return node => MatchesState(node) && MatchesService(node) && MatchesText(node);

        bool MatchesState(NodeRecord node)
        {
            if (hasState(Word(node.State)))
                return true;
            if (node.IsSuspect && hasState(Suspect))
                return true;
            return node.IsFailing && hasState(Failing);
        }

        bool MatchesService(NodeRecord node) => service.Length == 0 || state.Services[service].Includes(node);

        bool MatchesText(NodeRecord node) => (names.Length == 0 || Matches(names, node.Name)) && isFound(node);
    }

    public static bool HasNodeFilter(HttpRequest request) => NodeFilters.Any(request.Query.ContainsKey);

    /// <summary>Services by <c>state</c> and <c>search</c>.</summary>
    public static Func<ServiceRecord, bool> OfServices(HttpRequest request)
    {
        Func<string, bool> hasState = OfWords(request, "state", ServiceStates);
        Func<ServiceRecord, bool> isFound = Search<ServiceRecord>(
            request,
            service => [service.Name, service.Definition.Ports.ToString(),
                .. service.Definition.Addresses.Select(address => address.ToString())]);
        return service => isFound(service) && MatchesState(service);

        bool MatchesState(ServiceRecord service)
        {
            if (hasState(service.Input.Nodes > 0 ? "serving" : "no_nodes"))
                return true;
            if (service.IsOnBackup && hasState("on_backup"))
                return true;
            return service.Pending is not null && hasState("checking");
        }
    }

    /// <summary>Blocked ranges by <c>search</c>.</summary>
    public static Func<BlockRecord, bool> OfBlocks(HttpRequest request) =>
        Search<BlockRecord>(request, block => [block.Prefix.ToString(), block.Reason]);

    /// <summary>Names by the patterns of a parameter.</summary>
    public static Func<string, bool> OfNames(HttpRequest request, string key)
    {
        string[] patterns = Read(request, key);
        return name => patterns.Length == 0 || Matches(patterns, name);
    }

    /// <summary>Known words by the patterns of a parameter, each of which must match one.</summary>
    public static Func<string, bool> OfWords(HttpRequest request, string key, ImmutableArray<string> known)
    {
        string[] patterns = Read(request, key, known);
        return known.Where(word => patterns.Length == 0 || Matches(patterns, word)).ToHashSet(StringComparer.Ordinal).Contains;
    }

    /// <summary>Items that have the text of <c>search</c> in one of their fields.</summary>
    public static Func<T, bool> Search<T>(HttpRequest request, Func<T, string?[]> fields)
    {
        string text = request.Query["search"].ToString().Trim();
        return item => text.Length == 0 || fields(item).Any(field => field?.Contains(text, StringComparison.OrdinalIgnoreCase) == true);
    }

    /// <summary>Events by <c>kind</c>, <c>node</c> and <c>service</c>.</summary>
    public static Func<StateEvent, bool> OfEvents(HttpRequest request)
    {
        string[] patterns = Read(request, "kind", [.. Kinds.Select(Word)]);
        HashSet<EventKind> kinds = [.. Kinds.Where(kind => patterns.Length == 0 || Matches(patterns, Word(kind)))];
        string[] nodes = Read(request, "node"), services = Read(request, "service");
        return e => kinds.Contains(e.Kind) && MatchesNode(e) && MatchesService(e);

        bool MatchesNode(StateEvent e)
        {
            bool isAboutNode = e.Kind is >= EventKind.NodeRegistered and < EventKind.ServiceAdded;
            string? node = isAboutNode ? e.Subject : FindingKey.Of(e)?.Node;
            return nodes.Length == 0 || (node is { Length: > 0 } && Matches(nodes, node));
        }

        bool MatchesService(StateEvent e)
        {
            bool isAboutService = e.Kind is >= EventKind.ServiceAdded and < EventKind.ClientsBlocked;
            string? service = isAboutService ? e.Subject : FindingKey.Of(e)?.Service;
            return services.Length == 0 || (service is { Length: > 0 } && Matches(services, service));
        }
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
