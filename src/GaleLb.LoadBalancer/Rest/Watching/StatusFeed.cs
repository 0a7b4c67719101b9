using GaleLb.Api;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Rest.Watching;

/// <summary>Streams the status whenever more than its age and the uptime has changed.</summary>
internal sealed class StatusFeed(Func<StatusDocument> status) : IWatchFeed
{
    private string? _sent;

    public IEnumerable<WatchMessage> Next()
    {
        StatusDocument now = status();
        LogIndex index = new(now.Raft.AppliedIndex);
        string comparable = WatchMessage.Of(
            "status", index, now with { AgeMs = null, Replica = now.Replica with { UptimeMs = 0 } }, RestJson.Answers.StatusDocument).Json;
        if (comparable == _sent)
            yield break;
        yield return WatchMessage.Of("status", index, now, RestJson.Answers.StatusDocument);
        _sent = comparable;
    }
}
