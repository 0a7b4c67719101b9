using Microsoft.OpenApi;

namespace GaleLb.OpenApi;

/// <summary>The error responses. All are problem documents (RFC 9457).</summary>
internal static class Problems
{
    /// <summary>Any other error.</summary>
    public const string Other = "Problem";

    private static readonly (string Name, string Description) RetryAfter = ("Retry-After", "Seconds to wait before the next attempt.");

    private static readonly Dictionary<int, (string Name, string Description, (string Name, string Description)? Header)> ByStatus = new()
    {
        [400] = (
            "BadRequest",
            "The body is not JSON or has unknown fields, or the query has an unknown filter, or an invalid log index or flag.", null),
        [401] = (
            "Unauthorized", "The token or certificate is missing or unknown.",
            ("WWW-Authenticate", "The expected authentication (RFC 6750).")),
        [403] = (
            "Forbidden",
            "The caller may only read, write requests are accepted only from loopback, or the request may come from a web page.", null),
        [404] = ("NotFound", "The resource or log index does not exist.", null),
        [409] = ("Refused", "The current state does not allow it: a guard, a name or address in use, or a port that gale-lb needs.", null),
        [410] = ("Gone", "The log index is no longer kept; oldest_index is the oldest one that is.", null),
        [412] = ("Changed", "If-Match or If-None-Match does not match.", null),
        [415] = (
            "UnsupportedMediaType",
            "The body is neither JSON nor a form, or it is compressed; Accept or Accept-Encoding names the expected format.", null),
        [422] = ("Invalid", "A value has the wrong type or is out of range; `field` names it.", null),
        [429] = ("TooManyStreams", "The replica serves no more streams, or too many requests are waiting.", RetryAfter),
        [503] = ("Unavailable", "There is no leader, its response was lost, or this replica cannot do it now.", RetryAfter),
    };

    public static string Of(int status) => ByStatus[status].Name;

    /// <param name="problem">The schema of all their bodies.</param>
    public static void AddTo(OpenApiDocument document, IOpenApiSchema problem)
    {
        document.AddComponent(Other, Describe("An error; a problem document (RFC 9457) has the reason.", null, problem));
        foreach ((string name, string description, (string, string)? header) in ByStatus.Values)
            document.AddComponent(name, Describe(description, header, problem));
    }

    private static OpenApiResponse Describe(string description, (string Name, string Description)? header, IOpenApiSchema problem) => new()
    {
        Description = description,
        Headers = header is { } given ? new Dictionary<string, IOpenApiHeader> { [given.Name] = DescribeHeader(given) } : null,
        Content = new Dictionary<string, OpenApiMediaType> { ["application/problem+json"] = new() { Schema = problem } },
    };

    private static OpenApiHeader DescribeHeader((string Name, string Description) header) => new()
    {
        Description = header.Description,
        Schema = new OpenApiSchema { Type = header == RetryAfter ? JsonSchemaType.Integer : JsonSchemaType.String },
    };
}
