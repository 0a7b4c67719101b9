using System.Globalization;
using GaleLb.State.Log;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>
/// The headers If-Match and If-None-Match of a request (RFC 9110, section 13.1). The ETag of a resource is the log index of its
/// last change.
/// </summary>
/// <param name="IfMatch">Null without this header. <c>*</c> is <see cref="EntityTagHeaderValue.Any"/>.</param>
/// <param name="IfNoneMatch">As <paramref name="IfMatch"/>.</param>
internal sealed record Preconditions(IList<EntityTagHeaderValue>? IfMatch, IList<EntityTagHeaderValue>? IfNoneMatch)
{
    public bool IsEmpty => IfMatch is null && IfNoneMatch is null;

    /// <summary><c>If-Match: *</c>: the resource must exist, with any tag.</summary>
    public bool IsAnyMatch => IfMatch?.Contains(EntityTagHeaderValue.Any) == true;

    /// <summary>
    /// The index if <c>If-Match: "N"</c> is the only condition. The state machine then compares it when it applies the command.
    /// </summary>
    public LogIndex? Index =>
        IfNoneMatch is null && IfMatch is [{ IsWeak: false } only]
        && ulong.TryParse(only.Tag.AsSpan().Trim('"'), NumberStyles.None, CultureInfo.InvariantCulture, out ulong index)
            ? new LogIndex(index)
            : null;

    public static (Preconditions? Conditions, Problem? Problem) Read(HttpRequest request)
    {
        (IList<EntityTagHeaderValue>? ifMatch, Problem? problem) = Read(HeaderNames.IfMatch, request.Headers.IfMatch);
        if (problem is not null)
            return (null, problem);
        (IList<EntityTagHeaderValue>? ifNoneMatch, problem) = Read(HeaderNames.IfNoneMatch, request.Headers.IfNoneMatch);
        return problem is null ? (new Preconditions(ifMatch, ifNoneMatch), null) : (null, problem);
    }

    /// <summary>Adds the ETag to the response of a read, and evaluates its conditions.</summary>
    public static IResult Answer(HttpContext context, LogIndex lastChange, Func<IResult> answer)
    {
        context.Response.Headers.ETag = Tag(lastChange).ToString();
        // Responses must not be cached, because counters and ages change without a new tag.
        context.Response.Headers.CacheControl = "no-store";
        (Preconditions? conditions, _) = Read(context.Request);
        if (conditions?.Check(lastChange) is not { } failed)
            return answer();
        return failed.Document.Field == HeaderNames.IfNoneMatch ? Results.StatusCode(StatusCodes.Status304NotModified) : failed;
    }

    /// <summary>Returns null if the conditions are met, otherwise the response 412.</summary>
    /// <param name="lastChange">The last change of the resource; null if it does not exist.</param>
    public Problem? Check(LogIndex? lastChange)
    {
        // If-Match compares strongly: a weak tag never matches (RFC 9110, section 8.8.3.2).
        if (IfMatch is not null && !Matches(IfMatch, lastChange, strong: true))
        {
            return Failed(
                HeaderNames.IfMatch,
                lastChange is { } changed ? $"it last changed at index {changed}, whose tag is {Tag(changed)}" : "it does not exist");
        }

        return IfNoneMatch is not null && Matches(IfNoneMatch, lastChange, strong: false)
            ? Failed(HeaderNames.IfNoneMatch, $"it exists, and last changed at index {lastChange}")
            : null;
    }

    private static bool Matches(IList<EntityTagHeaderValue> tags, LogIndex? lastChange, bool strong) =>
        lastChange is { } index && tags.Any(tag => tag.Equals(EntityTagHeaderValue.Any) || tag.Compare(Tag(index), strong));

    private static EntityTagHeaderValue Tag(LogIndex index) => new($"\"{index}\"");

    private static Problem Failed(string header, string detail) =>
        new(StatusCodes.Status412PreconditionFailed, "Changed meanwhile", $"The condition in {header} is not met: {detail}.", header);

    private static (IList<EntityTagHeaderValue>? Tags, Problem? Problem) Read(string name, StringValues header)
    {
        if (StringValues.IsNullOrEmpty(header))
            return (null, null);
        if (EntityTagHeaderValue.TryParseStrictList(header, out IList<EntityTagHeaderValue>? tags))
            return (tags, null);
        // Accept an index without quotes, as it is unambiguous.
        return ulong.TryParse(header.ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out ulong index)
            ? ([Tag(new LogIndex(index))], null)
            : (null, Problem.Invalid(name, $"ETags of this API, such as \"42\", or * expected; not {header}"));
    }
}
