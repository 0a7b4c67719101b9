namespace GaleLb.Api;

public enum ParameterType
{
    Text,
    WholeNumber,
    Flag,
}

/// <summary>A parameter in the query string or, with <see cref="IsHeader"/>, a request header.</summary>
public sealed record ApiParameter(string Name, string Description, ParameterType Type = ParameterType.Text)
{
    public bool IsHeader { get; init; }

    public bool IsRequired { get; init; }

    /// <summary>The allowed values of a text parameter. Empty: any value.</summary>
    public IReadOnlyList<string> Values { get; init; } = [];

    public string? Default { get; init; }

    /// <summary>The smallest value of a number, or length of a text.</summary>
    public int? Least { get; init; }

    /// <summary>The largest value of a number, or length of a text.</summary>
    public int? Most { get; init; }

    /// <summary>The HTTP status codes for invalid values.</summary>
    public IReadOnlyList<int> Refusals { get; init; } = [];

    public static ApiParameter Consistency { get; } = new(
        "consistency", "linearizable (default): includes everything committed before the request; local: the state of this replica.")
    {
        Values = ["linearizable", "local"],
        Default = "linearizable",
        Refusals = [422, 503],
    };

    public static ApiParameter OpenConnections { get; } = new(
        "open", "true: add the open connections through all replicas.", ParameterType.Flag)
    {
        Refusals = [422],
    };

    public static ApiParameter Watch { get; } = new(
        "watch",
        "true: the response is a stream of server-sent events (text/event-stream) that continues with each change. "
        + "429: the replica serves no more streams.",
        ParameterType.Flag)
    {
        Default = "false",
        Refusals = [400, 429],
    };

    public static ApiParameter From { get; } = new(
        "from",
        "With watch: continue after this log index, the id of the last message received. 410 if the changes since then are no longer kept.",
        ParameterType.WholeNumber)
    {
        Refusals = [400, 404, 410],
    };

    public static ApiParameter LastEventId { get; } = new("Last-Event-ID", "Like `from`, and takes precedence over it.")
    {
        IsHeader = true,
        Refusals = [400, 404, 410],
    };

    public static ApiParameter IfMatch { get; } = new(
        "If-Match",
        "ETags of the resource, or *. 412 if none is the current one. An ETag is the log index of the last change.")
    {
        IsHeader = true,
        Refusals = [412],
    };

    public static ApiParameter IfNoneMatch { get; } = new(
        "If-None-Match", "ETags, or *. If one is the current ETag, a write gets 412 and a read 304.")
    {
        IsHeader = true,
    };

    public static ApiParameter IdempotencyKey { get; } = new(
        "Idempotency-Key", "A repeated request with the same key changes nothing and gets the first response.")
    {
        IsHeader = true,
        Least = 1,
        Most = 255,
    };

    public static ApiParameter Offset { get; } = Number("offset", "The number of results to skip; default: 0.", least: 0);

    public static ApiParameter Limit { get; } = Number("limit", "The largest number of results; default: all.", least: 0);

    /// <summary>Options of all write requests.</summary>
    public static IReadOnlyList<ApiParameter> WriteTerms { get; } =
    [
        new("force", "true: override refusals, and use a check that no node passes.", ParameterType.Flag) { Default = "false" },
        new("dry_run", "true: show what would change, without changing it.", ParameterType.Flag) { Default = "false" },
        new("wait", "applied: respond once the kernels of all reachable replicas use the change. The response names the others.")
        {
            Values = ["applied"],
        },
        new("timeout", "How long wait=applied waits, such as 5s or 500ms."),
    ];

    /// <summary>Parameters that have the same meaning in all endpoints.</summary>
    public static IReadOnlyList<ApiParameter> Shared { get; } =
        [Consistency, Watch, From, LastEventId, IfMatch, IfNoneMatch, IdempotencyKey, .. WriteTerms];

    /// <summary>The name of a service or node; 404 if it does not exist.</summary>
    public static ApiParameter NameOf(string name, string description) => new(name, description) { Refusals = [404] };

    public static ApiParameter Patterns(string name, string description) =>
        new(name, $"{description} Separate several with commas; * matches any characters.");

    /// <param name="fields">The fields that are searched.</param>
    public static ApiParameter Search(string fields) => new("search", $"Only those with this text in their {fields}, in any case.");

    /// <summary>A value with a fixed format; 422 for others.</summary>
    public static ApiParameter Value(string name, string description) => new(name, description) { Refusals = [422] };

    public static ApiParameter Number(string name, string description, int least, int? most = null) =>
        new(name, description, ParameterType.WholeNumber) { Least = least, Most = most, Refusals = [422] };

    /// <summary>A log index whose state must still be kept.</summary>
    public static ApiParameter Index(string name, string description) =>
        new(name, description, ParameterType.WholeNumber) { Refusals = [400, 404, 410] };
}
