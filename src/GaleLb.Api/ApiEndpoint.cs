namespace GaleLb.Api;

/// <summary>An endpoint of the REST API. gale-lb maps a handler to each endpoint, and the OpenAPI document describes them.</summary>
/// <param name="Path">The path, with at most one parameter.</param>
public sealed record ApiEndpoint(string Method, string Path, string Summary)
{
    private const string Json = "application/json";
    private const string ApiRoot = "/api/";

    /// <summary>The types of the JSON document in a response with status 200. A response has one of them.</summary>
    public IReadOnlyList<Type> Answers { get; init; } = [];

    /// <summary>The media type of responses that are not streams; null if the endpoint only returns a stream.</summary>
    public string? MediaType { get; init; } = Json;

    /// <summary>The stream of server-sent events that the endpoint can return; null if there is none.</summary>
    public ApiStream? Stream { get; init; }

    /// <summary>The type of the request body; null if there is none.</summary>
    public Type? Body { get; init; }

    public string BodyMediaType { get; init; } = Json;

    public bool IsBodyOptional { get; init; }

    public IReadOnlyList<ApiParameter> Parameters { get; init; } = [];

    /// <summary>Status codes of errors that do not follow from the parameters or the body.</summary>
    public IReadOnlyList<int> OtherProblems { get; init; } = [];

    /// <summary>The name of the parameter in the path; null if there is none.</summary>
    public string? PathParameter => Path.IndexOf('{', StringComparison.Ordinal) is >= 0 and var start
        ? Path[start..Path.IndexOf('}', StringComparison.Ordinal)].TrimStart('{', '*') : null;

    public bool IsWrite => Method != "GET";

    /// <summary>False for the probes, the metrics and the OpenAPI document.</summary>
    public bool IsBelowApiRoot => Path.StartsWith(ApiRoot, StringComparison.Ordinal);

    /// <summary>All status codes of the endpoint, except general ones such as 405.</summary>
    public IEnumerable<int> StatusCodes => new SortedSet<int>(
    [
        200, .. OtherProblems, .. Parameters.SelectMany(p => p.Refusals),
        .. CodesIf(IsBelowApiRoot, 400, 401, 403),
        .. CodesIf(PathParameter is not null, 404),
        .. CodesIf(Body is not null, 400, 415),
        .. CodesIf(IsWrite, 409, 422, 503),
        .. CodesIf(!IsWrite && Parameters.Contains(ApiParameter.IfNoneMatch), 304),
    ]);

    private static int[] CodesIf(bool applies, params int[] codes) => applies ? codes : [];

    public static ApiEndpoint Text(string path, string summary) => new("GET", path, summary) { MediaType = "text/plain" };

    public static ApiEndpoint Read<T>(string path, string summary, params IReadOnlyList<ApiParameter> parameters)
        where T : class => new("GET", path, summary) { Answers = [typeof(T)], Parameters = parameters };

    /// <summary>A read request that always returns a stream.</summary>
    public static ApiEndpoint Follow(string path, string summary, params IReadOnlyList<ApiParameter> parameters) =>
        new("GET", path, summary) { MediaType = null, Parameters = parameters };

    /// <summary>A write request for a resource with an ETag.</summary>
    public static ApiEndpoint Write(string method, string path, string summary, Type? body = null) =>
        WriteWithoutTag(method, path, summary, body) with
        {
            Parameters = [ApiParameter.IfMatch, ApiParameter.IfNoneMatch, ApiParameter.IdempotencyKey, .. ApiParameter.WriteTerms],
        };

    /// <summary>A write request for a resource without an ETag.</summary>
    public static ApiEndpoint WriteWithoutTag(string method, string path, string summary, Type? body = null) => new(method, path, summary)
    {
        Answers = [typeof(WriteDocument), typeof(DryRunDocument)],
        Body = body,
        Parameters = ApiParameter.WriteTerms,
    };
}

/// <param name="Description">Describes the messages of the stream.</param>
/// <param name="Documents">Types of messages that no response of another endpoint contains.</param>
public sealed record ApiStream(string Description, params IReadOnlyList<Type> Documents);
