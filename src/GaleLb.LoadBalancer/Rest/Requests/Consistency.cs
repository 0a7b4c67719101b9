using GaleLb.Consensus;
using GaleLb.LoadBalancer.Local;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>The query parameter <c>consistency</c>: linearizable (the default) or local.</summary>
internal static class Consistency
{
    /// <summary>Answers a read after a read barrier, or at once with <c>consistency=local</c>.</summary>
    public static Task<IResult> ReadAsync(IReplica replica, TimeProvider time, HttpRequest request, Func<IResult> read) =>
        ReadAsync(replica, time, request, () => Task.FromResult(read()));

    /// <inheritdoc cref="ReadAsync(IReplica, TimeProvider, HttpRequest, Func{IResult})"/>
    public static async Task<IResult> ReadAsync(IReplica replica, TimeProvider time, HttpRequest request, Func<Task<IResult>> read)
    {
        return IsLocal(request) || await ReadBarrier.PassAsync(replica, time, request.HttpContext.RequestAborted)
            ? await read()
            : Problem.NoLeader(
                $"No leader could confirm that this replica is up to date. With {Mentions.LocalRead}, it answers from its own state, which "
                + "may be outdated.");
    }

    /// <summary>Reads the parameter.</summary>
    public static bool IsLocal(HttpRequest request) => request.Query["consistency"].ToString().ToLowerInvariant() switch
    {
        "local" => true,
        "" or "linearizable" => false,
        _ => throw Problem.Invalid("consistency", "\"linearizable\" or \"local\" expected"),
    };
}
