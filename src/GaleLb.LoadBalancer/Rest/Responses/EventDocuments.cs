using GaleLb.Api;
using GaleLb.LoadBalancer.Documents;
using GaleLb.State.Events;

namespace GaleLb.LoadBalancer.Rest.Responses;

/// <summary>Converts events of the history to JSON documents.</summary>
internal static class EventDocuments
{
    public static EventDocument Of(StateEvent source) => new()
    {
        Index = source.Index.Value,
        LogTimeMs = source.LogTime.Milliseconds,
        Time = source.WallTimeMs == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(source.WallTimeMs),
        Kind = StateDocuments.Word(source.Kind),
        Subject = source.Subject,
        Origin = source.Origin,
        Cause = source.Cause,
    };
}
