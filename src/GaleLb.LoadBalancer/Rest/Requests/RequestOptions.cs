using GaleLb.Api;
using GaleLb.Configuration;
using GaleLb.State.Commands;
using GaleLb.State.Events;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>The options of a write request, from its query and headers.</summary>
/// <param name="Conditions">If-Match and If-None-Match.</param>
/// <param name="Force">Skips safety checks.</param>
/// <param name="DryRun">Only shows what would change.</param>
/// <param name="Wait">How long to wait until the kernels of all reachable replicas have the change; null to not wait.</param>
/// <param name="Origin">The caller, for the event history.</param>
internal sealed record RequestOptions(
    Preconditions Conditions, string? IdempotencyKey, bool Force, bool DryRun, TimeSpan? Wait, EventOrigin Origin)
{
    /// <summary>A parameter of requests that apply a file or a group.</summary>
    public const string RequireChecks = "require_checks";

    /// <summary>The query parameters of write requests.</summary>
    internal static readonly string[] Known = ["force", "dry_run", "wait", "timeout"];
    private static readonly TimeSpan WaitDefault = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan WaitMax = TimeSpan.FromHours(1);

    /// <summary>Whether the request fails, and withdraws a changed check or port, if no node passes that.</summary>
    public bool RequiresChecks { get; init; }

    /// <summary>All of them with <see cref="Force"/>. Only requests that apply a file or a group can have single ones.</summary>
    public Overrides Overrides { get; init; }

    /// <param name="endpoint">Needed if it has further parameters.</param>
    public static RequestOptions Read(HttpRequest request, ApiEndpoint? endpoint = null)
    {
        string[] known = endpoint is null ? Known : [.. endpoint.Parameters.Where(one => !one.IsHeader).Select(one => one.Name)];
        // A misspelled dry_run must not run the request for real.
        foreach (string name in request.Query.Keys)
        {
            if (!known.Contains(name, StringComparer.OrdinalIgnoreCase))
                throw Problem.Invalid(name, $"the query of a write request supports {string.Join(", ", known)}; not {name}");
        }

        bool force = TableQuery.Flag(request, "force"), dryRun = TableQuery.Flag(request, "dry_run");
        bool requiresChecks = TableQuery.Flag(request, RequireChecks);
        Overrides overrides = force ? Overrides.Force : Overrides.None;
        foreach (Overrides one in OverrideNames.Parts.Where(one => TableQuery.Flag(request, one.Parameter())))
            overrides |= one;
        if (overrides.HasFlag(Overrides.SkipChecks) && requiresChecks)
        {
            string name = (force ? Overrides.Force : Overrides.SkipChecks).Parameter();
            throw Problem.Invalid(RequireChecks, $"{name} lets a change take effect although no node passes; expected only one of the two");
        }

        TimeSpan? wait = ReadWait(request);
        (Preconditions? conditions, Problem? badTag) = Preconditions.Read(request);
        if (conditions is null)
            throw badTag!;
        string? key = request.Headers["Idempotency-Key"].FirstOrDefault();
        if (key is { Length: 0 or > CommandEnvelope.IdempotencyKeyMax })
            throw Problem.Invalid("Idempotency-Key", $"1 to {CommandEnvelope.IdempotencyKeyMax} characters expected");
        EventOrigin origin = RequestOrigin.Of(request);
        return new RequestOptions(conditions, key, force, dryRun, wait, origin) { RequiresChecks = requiresChecks, Overrides = overrides };
    }

    private static TimeSpan? ReadWait(HttpRequest request)
    {
        string? what = request.Query["wait"];
        string? time = request.Query["timeout"];
        if (what is not null && !what.Equals("applied", StringComparison.OrdinalIgnoreCase))
            throw Problem.Invalid("wait", $"applied expected, not \"{what}\"");
        if (what is null)
            return time is null ? null : throw Problem.Invalid("timeout", "timeout requires wait=applied");
        if (time is null)
            return WaitDefault;
        if (!DurationText.TryParse(time, out TimeSpan limit) || limit <= TimeSpan.Zero || limit > WaitMax)
            throw Problem.Invalid("timeout", $"a duration such as \"5s\", at most 1h, expected; not \"{time}\"");
        return limit;
    }
}
