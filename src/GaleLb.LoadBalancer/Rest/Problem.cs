using System.Globalization;
using GaleLb.Api;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>A refused or failed request, answered as RFC 9457 problem+json. Handlers return or throw it.</summary>
internal sealed class Problem(
    int status, string title, string detail, string? field = null, TimeSpan? retryAfter = null,
    LogIndex? oldest = null) : Exception(detail), IResult
{
    /// <summary>The default Retry-After of a response 503.</summary>
    private static readonly TimeSpan UnavailableFor = TimeSpan.FromSeconds(5);

    public int Status { get; } = status;

    public ProblemDocument Document { get; } = new()
    {
        Type = "about:blank",
        Title = title,
        Status = status,
        Detail = detail,
        Field = field,
        OldestIndex = oldest?.Value,
        Mentions = Mentions.In(detail),
    };

    /// <summary>A value that members with an earlier release cannot read.</summary>
    public static Problem TooNew(string field) => new(
        StatusCodes.Status409Conflict, "Not yet",
        "this request needs a later state version. A new cluster gets it within seconds once all replicas run, so try again. Otherwise, "
        + "all replicas must support it: upgrade all of them first, and start those that have not joined the cluster (`galectl cluster`). "
        + "If the state version is pinned, release it (`galectl cluster release`)",
        field);

    /// <summary>The header that RFC 9110 requires with this status, such as WWW-Authenticate with 401; null if none.</summary>
    public (string Name, string Value)? Header { get; init; }

    /// <inheritdoc cref="RejectionDocument.Code"/>
    public string? Code { get; private init; }

    /// <summary>Whether the request names an index that this replica has not applied.</summary>
    public bool IsAheadOfLog { get; private init; }

    /// <summary>Returns the same problem for a part of a larger request, such as "services.web".</summary>
    public Problem At(string part) => new(Status, Document.Title, Message, Document.Field is { } own ? $"{part}.{own}" : part);

    /// <param name="known">Existing names. One that differs only in case is suggested.</param>
    public static Problem NotFound(string what, string name, IEnumerable<string>? known = null) =>
        new(StatusCodes.Status404NotFound, "Not found", $"There is no {what} \"{name}\"{Suggestion(name, known)}.");

    private static string Suggestion(string name, IEnumerable<string>? known) =>
        known?.FirstOrDefault(k => k != name && k.Equals(name, StringComparison.OrdinalIgnoreCase)) is { } meant
            ? $"; names are case-sensitive, and \"{meant}\" exists"
            : "";

    public static Problem Invalid(string field, string detail, string? code = null) =>
        new(StatusCodes.Status422UnprocessableEntity, "Invalid value", detail, field) { Code = code };

    public static Problem BadRequest(string detail, string? field = null) =>
        new(StatusCodes.Status400BadRequest, "Bad request", detail, field);

    public static Problem UnsupportedMediaType(string given) => new(
        StatusCodes.Status415UnsupportedMediaType, "Unsupported media type", $"A JSON object expected, not {given}.")
    {
        Header = ("Accept", "application/json, application/x-www-form-urlencoded"),
    };

    public static Problem UnsupportedEncoding(string given) => new(
        StatusCodes.Status415UnsupportedMediaType, "Unsupported content encoding",
        $"A body without Content-Encoding expected, not {given}.")
    {
        Header = ("Accept-Encoding", "identity"),
    };

    public static Problem TooManyWatchers(int most) => new(
        StatusCodes.Status429TooManyRequests, "Too many watchers",
        $"This replica serves at most {most} streams at the same time; try another replica.",
        retryAfter: TimeSpan.FromSeconds(5));

    public static Problem Busy(int most) => new(
        StatusCodes.Status429TooManyRequests, "Too many requests",
        $"{most} requests are waiting at this replica, and this one had no effect; repeat it later, or ask another replica.",
        retryAfter: TimeSpan.FromSeconds(1));

    /// <summary>The log index does not exist yet.</summary>
    public static Problem NotYet(LogIndex index, LogIndex newest, string field, string advice = "") =>
        new(
            StatusCodes.Status404NotFound, "Not found",
            $"This replica has not applied index {index} yet; the newest one is {newest}. {advice}".TrimEnd(), field)
        {
            IsAheadOfLog = true,
        };

    /// <summary>The state at this log index is no longer kept.</summary>
    public static Problem Gone(LogIndex index, LogIndex oldest, string field) =>
        new(
            StatusCodes.Status410Gone, "Gone", $"Index {index} is not kept here any more; the oldest one is {oldest}.", field,
            oldest: oldest);

    public static Problem NoLeader(string detail) =>
        new(StatusCodes.Status503ServiceUnavailable, "No leader", detail, retryAfter: TimeSpan.FromSeconds(1));

    /// <summary>The state machine refused the command.</summary>
    /// <param name="name">The name in the command.</param>
    /// <param name="known">As with <see cref="NotFound"/>.</param>
    public static Problem Refused(CommandAnswer answer, string name = "", IEnumerable<string>? known = null)
    {
        (int status, string title) = answer.Outcome switch
        {
            CommandOutcome.NotFound => (StatusCodes.Status404NotFound, "Not found"),
            CommandOutcome.Conflict => (StatusCodes.Status409Conflict, "Refused"),
            CommandOutcome.PreconditionFailed => (StatusCodes.Status412PreconditionFailed, "Changed meanwhile"),
            _ => (StatusCodes.Status422UnprocessableEntity, "Invalid value"),
        };
        string suggestion = answer.Outcome == CommandOutcome.NotFound ? Suggestion(name, known) : "";
        // Clients recognize all refusals that they can override by this field.
        string field = OverrideNames.Find(answer.Field) == Overrides.None ? answer.Field : "force";
        return new Problem(status, title, answer.Message + suggestion, field.Length > 0 ? field : null);
    }

    public Task ExecuteAsync(HttpContext httpContext)
    {
        HttpResponse response = httpContext.Response;
        response.StatusCode = Status;
        if ((retryAfter ?? (Status == StatusCodes.Status503ServiceUnavailable ? UnavailableFor : null)) is { } wait)
            response.Headers.RetryAfter = ((int)wait.TotalSeconds).ToString(CultureInfo.InvariantCulture);
        if (Header is { } header)
            response.Headers[header.Name] = header.Value;
        return response.WriteAsJsonAsync(
            Document, RestJson.Answers.ProblemDocument, "application/problem+json", httpContext.RequestAborted);
    }
}
