using System.Collections.Concurrent;
using GaleLb.LoadBalancer.Rest.Server;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>
/// Receives and converts bodies that can take seconds and much memory. Each group's token has one at a time, and so has the operator. So
/// waiting requests take no memory, and no group delays another caller.
/// </summary>
internal sealed class LargeBodies
{
    private const int SmallBytesMax = 256 << 10;

    /// <summary>By the group of the caller's token; the empty name stands for the operator.</summary>
    private readonly ConcurrentDictionary<string, SlowReads> _turns = new(StringComparer.Ordinal);

    /// <param name="convert">Runs on a thread of its own if the body is large.</param>
    public async Task<T> ReadAsync<T>(HttpRequest request, int bytesMax, Func<byte[], T> convert)
    {
        if (request.ContentLength <= SmallBytesMax)
            return convert(await RequestBody.ReadBytesAsync(request, bytesMax));
        SlowReads turn = _turns.GetOrAdd(ApiAccess.GroupOf(request)?.Name ?? "", static _ => new SlowReads());
        return await turn.RunAsync(
            async () =>
            {
                byte[] body = await RequestBody.ReadBytesAsync(request, bytesMax);
                return await SlowReads.OnOwnThread(() => convert(body));
            },
            request.HttpContext.RequestAborted);
    }
}
