using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;
using GaleLb.Api;
using GaleLb.Configuration.Schema;
using GaleLb.LoadBalancer.Documents;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>
/// Compares the queries of read requests with the parameters of their endpoints. A script would act on the wrong items if an unknown filter
/// or page were ignored, so these are refused. Browsers and proxies add other parameters, which do no harm.
/// </summary>
internal sealed partial class ReadQuery
{
    /// <summary>A shorter name, such as the t of a timestamp, is similar to too many others.</summary>
    private const int MisspelledLengthMin = 3;

    /// <summary>What other APIs call their filters and pages. The words of one line have about the same meaning.</summary>
    private static readonly string[][] Synonyms =
    [
        [
            "state", "status", "health", "healthy", "unhealthy", "up", "down", "active", "enabled", "disabled", "failed", "failing",
            "banned", "suspect", "drained", .. Enum.GetValues<NodeState>().Select(StateDocuments.Word),
        ],
        ["name", "node", "id", "host", "hostname", "server", "backend", "subject", "search"],
        ["search", "q", "query", "filter", "where", "match", "ip", "label", "tag", "selector"],
        ["offset", "page", "skip", "start"],
        ["limit", "top", "per", "count", "size", "max", "take", "first"],
        ["after", "from", "since", "cursor", "continue", "next"],
        ["kind", "type"],
        ["sort", "order", "orderby", "sortby"],
        ["before"], ["until"], ["last"], ["tail"], ["only"], ["not"], ["is"], ["has"], ["min"], ["include"], ["exclude"], ["field"],
    ];

    private readonly HashSet<string> _selecting = [.. Synonyms.SelectMany(words => words)];

    /// <summary>Learns the filters of an endpoint, which users will also try on others. Call it before the first request.</summary>
    public void Add(ApiEndpoint endpoint) =>
        _selecting.UnionWith(endpoint.Parameters.Where(Selects).Select(parameter => RequestFields.Fold(parameter.Name)));

    /// <summary>Returns the names of the parameters that have no effect: unknown ones, and those without a value.</summary>
    /// <exception cref="Problem">An unknown parameter looks like a filter or a page, or is misspelled.</exception>
    public string[] FindIgnored(ApiEndpoint endpoint, IQueryCollection query)
    {
        if (query.Count == 0)
            return [];
        bool isStream = bool.TryParse(query[ApiParameter.Watch.Name], out bool watch) && watch;
        string[] known =
            [.. endpoint.Parameters.Where(one => !one.IsHeader && (isStream || one != ApiParameter.From)).Select(one => one.Name)];
        string[] unknown = [.. query.Keys.Except(known, StringComparer.OrdinalIgnoreCase)];

        // A router's probe or a scrape must not fail because of a parameter that was meant for another program.
        if (endpoint.IsBelowApiRoot && unknown.FirstOrDefault(name => LooksSelecting(name, endpoint, known)) is { } refused)
            throw Refusal(refused, endpoint, known);
        return [.. query.Keys.Where(name => unknown.Contains(name) || query[name].All(string.IsNullOrWhiteSpace))];
    }

    /// <summary>Flags and the consistency select nothing, and scripts add a time to get past caches.</summary>
    private static bool Selects(ApiParameter parameter) =>
        parameter is { IsHeader: false, Type: not ParameterType.Flag, Name: not "time" } && parameter != ApiParameter.Consistency;

    private bool LooksSelecting(string name, ApiEndpoint endpoint, string[] known)
    {
        string[] forms = FormsOf(name);
        return FindMisspelled(name, known) is not null || forms.Any(_selecting.Contains) || FieldsOfItems(endpoint).Any(forms.Contains);
    }

    /// <summary>The whole name and its first word, also in the singular. So state[], state__in and states all count as state.</summary>
    private static string[] FormsOf(string name)
    {
        string[] forms = [RequestFields.Fold(name), FirstWord().Match(name).Value.ToLowerInvariant()];
        return [.. forms, .. forms.Where(form => form.EndsWith('s')).Select(form => form[..^1])];
    }

    private static IEnumerable<string> FieldsOfItems(ApiEndpoint endpoint) =>
        from answer in endpoint.Answers
        from property in TypeOf(answer).Properties
        let item = TypeOf(property.PropertyType).ElementType
        where item is not null
        from field in TypeOf(item).Properties
        select RequestFields.Fold(field.Name);

    private static JsonTypeInfo TypeOf(Type type) => RestJson.Answers.GetTypeInfo(type)!;

    private static string? FindMisspelled(string name, string[] known) =>
        name.Length >= MisspelledLengthMin ? NearestName.Find(name, known) : null;

    private static Problem Refusal(string name, ApiEndpoint endpoint, string[] known)
    {
        string shown = RequestFields.Cut(name);
        string[] forms = FormsOf(name);
        string? meant = forms.FirstOrDefault(known.Contains)
            ?? Synonyms.Where(words => forms.Any(words.Contains)).SelectMany(words => words).FirstOrDefault(known.Contains)
            ?? FindMisspelled(name, known);
        bool needsStream = endpoint.Parameters.Contains(ApiParameter.From) && forms[0] == ApiParameter.From.Name;
        string fault = needsStream ? $"{shown} needs watch=true" : $"{endpoint.Path} has no parameter \"{shown}\"";
        string hint = meant is null ? "." : $"; did you mean {meant}?";
        return Problem.BadRequest($"{fault}{hint} It supports {(known.Length > 0 ? string.Join(", ", known) : "none")}.", shown);
    }

    [GeneratedRegex("[A-Z]?[a-z]+|[A-Z]+", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex FirstWord();
}
