using GaleLb.Consensus;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Rest.Watching;

/// <summary>Answers a read once or, with <c>?watch=true</c>, as a stream of server-sent events.</summary>
internal sealed class EventStreamEndpoints(
    WatchHub hub, IReplica replica, LeaderContact contact, TimeProvider time, ILogger<EventStreamEndpoints> log)
{
    /// <summary>
    /// Creates a feed that continues after an index, or a new one if it is null. Throws a <see cref="Problem"/> if it cannot.
    /// </summary>
    internal delegate IWatchFeed Begin(LogIndex? after);

    /// <summary>Query parameters that a stream of changes cannot follow.</summary>
    private static readonly string[] OfSingleReads = ["sort", "rates", "open", "offset", "limit"];

    public WatchHub Hub => hub;

    /// <summary>Answers reads that are linearizable by default. Their streams end if there is no leader for too long.</summary>
    public async Task<IResult> ReadAsync(HttpRequest request, Func<IResult> once, Begin begin)
    {
        if (!IsAsked(request))
            return await ReadOnceAsync(request, once);
        bool local = Consistency.IsLocal(request);
        Problem noLeader = NoLeader;
        if (local)
        {
            try
            {
                return Open(request, begin, local);
            }
            catch (Problem ahead) when (ahead.Status == StatusCodes.Status404NotFound)
            {
                // This replica may have just started and be behind the client. Only a leader knows whether the index exists.
                noLeader = Problem.NoLeader(ahead.Document.Detail);
            }
        }
        return await ReadBarrier.PassAsync(replica, time, request.HttpContext.RequestAborted)
            ? Open(request, begin, local)
            : Ended(noLeader);
    }

    private async Task<IResult> ReadOnceAsync(HttpRequest request, Func<IResult> once)
    {
        try
        {
            return await Consistency.ReadAsync(replica, time, request, once);
        }
        catch (Problem ahead) when (ahead.IsAheadOfLog && Consistency.IsLocal(request))
        {
            // A client that has last asked another replica must not conclude that the log has begun anew.
            return await ReadBarrier.PassAsync(replica, time, request.HttpContext.RequestAborted)
                ? once()
                : Problem.NoLeader($"No leader can say whether this replica is only behind. {ahead.Message}");
        }
    }

    /// <summary>Answers reads that are always local.</summary>
    public IResult Read(HttpRequest request, Func<IResult> once, Begin begin) =>
        IsAsked(request) ? Open(request, begin, local: true) : once();

    /// <summary>Streams a feed that is always local.</summary>
    public IResult Stream(IWatchFeed feed) => new WatchStream(hub, feed, static () => null, time, log);

    /// <summary>
    /// A stream that ends at once with <c>no_leader</c>. A browser's EventSource never reconnects after a status other than 200, but
    /// does so after the end of a stream, with its last id.
    /// </summary>
    private WatchStream Ended(Problem problem) => new(hub, new NoFeed(), () => problem, time, log);

    private static Problem NoLeader { get; } =
        Problem.NoLeader("This replica has no leader. Try another replica, or use consistency=local to continue the stream.");

    private static bool IsAsked(HttpRequest request) =>
        request.Query.TryGetValue("watch", out Microsoft.Extensions.Primitives.StringValues text)
        && (bool.TryParse(text, out bool watch) ? watch : throw Problem.BadRequest($"true or false expected, not \"{text}\"", "watch"));

    private IResult Open(HttpRequest request, Begin begin, bool local)
    {
        if (OfSingleReads.FirstOrDefault(request.Query.ContainsKey) is { } key)
            throw Problem.Invalid(key, $"{key} cannot be combined with watch=true");
        // A browser that reconnects repeats its first query and adds this header, which is newer.
        string last = request.Headers["Last-Event-ID"].ToString();
        IWatchFeed feed = begin(last.Length > 0 ? IndexQuery.Parse("Last-Event-ID", last) : IndexQuery.Read(request, "from"));
        if (HttpMethods.IsHead(request.Method))
            return WatchStream.Head;
        return new WatchStream(hub, feed, () => local || contact.Age < hub.Options.LeaderlessMax ? null : NoLeader, time, log);
    }

    private sealed class NoFeed : IWatchFeed
    {
        public IEnumerable<WatchMessage> Next() => [];
    }
}
