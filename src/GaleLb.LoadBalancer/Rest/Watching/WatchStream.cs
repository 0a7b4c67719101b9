using System.Text;
using GaleLb.LoadBalancer.Rest.Server;
using Microsoft.AspNetCore.Http.Features;

namespace GaleLb.LoadBalancer.Rest.Watching;

/// <summary>
/// Sends the messages of a feed until the client disconnects, is too slow, or the replica stops. Streams do not wait for each
/// other.
/// </summary>
/// <param name="over">Called before each wait. A returned problem is sent and ends the stream.</param>
internal sealed class WatchStream(WatchHub hub, IWatchFeed feed, Func<Problem?> over, TimeProvider time, ILogger log) : IResult
{
    private static readonly byte[] Hello = Encoding.UTF8.GetBytes("retry: 1000\n\n");

    /// <summary>The response to HEAD: only the headers of a stream.</summary>
    public static IResult Head { get; } = new HeadOnly();

    private long _sentAt;

    public async Task ExecuteAsync(HttpContext httpContext)
    {
        using IWatchFeed ending = feed;
        if (!hub.TryEnter())
        {
            await Problem.TooManyWatchers(hub.Options.WatchersMax).ExecuteAsync(httpContext);
            return;
        }

        CancellationToken left = httpContext.RequestAborted;
        try
        {
            httpContext.Features.GetRequiredFeature<IHttpResponseBodyFeature>().DisableBuffering();
            await SendAllAsync(httpContext.Response, left);
        }
        catch (Exception error) when (error is OperationCanceledException or IOException && left.IsCancellationRequested)
        {
            // The client disconnected, or this replica is stopping.
        }
        catch (TimeoutException)
        {
            hub.CountDropped();
            log.LogInformation(
                "Closed the stream {Path} to {Caller}, which had read nothing for {Patience}", httpContext.Request.Path,
                httpContext.Connection.RemoteIpAddress, hub.Options.Patience);
            httpContext.Abort();
        }
        finally
        {
            hub.Leave();
        }
    }

    private async Task SendAllAsync(HttpResponse response, CancellationToken left)
    {
        SetHeaders(response);
        await SendAsync(response, Hello, left);
        while (true)
        {
            Task changed = hub.Changed;
            await feed.PrepareAsync(left);
            foreach (WatchMessage message in feed.Next())
            {
                await SendAsync(response, Encode(message, response), left);
                if (message.EndsStream)
                    return;
            }

            if (over() is { } problem)
            {
                await SendAsync(
                    response, WatchMessage.Of("no_leader", id: null, problem.Document, RestJson.Answers.ProblemDocument).Encode(), left);
                return;
            }

            if (time.GetElapsedTime(_sentAt) >= hub.Options.Heartbeat)
                await SendAsync(response, Comment(), left);
            await Task.Delay(feed.Pace ?? hub.Options.Gap, time, left);
            if (feed.Pace is null)
            {
                await changed.WaitAsync(hub.Options.PollInterval, time, left)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            }
            left.ThrowIfCancellationRequested();
        }
    }

    /// <summary>
    /// A comment that keeps the connection alive. It has the newest id, so that a stream with rare messages can be resumed.
    /// </summary>
    private byte[] Comment() => Encoding.UTF8.GetBytes(feed.Reached is { } index ? $": still here\nid: {index}\n\n" : ": still here\n\n");

    private static byte[] Encode(WatchMessage message, HttpResponse response) =>
        CheckTextFilter.Of(response.HttpContext)?.Apply("application/json", Encoding.UTF8.GetBytes(message.Json)) is { } shown
            ? (message with { Json = Encoding.UTF8.GetString(shown) }).Encode()
            : message.Encode();

    private static void SetHeaders(HttpResponse response)
    {
        response.ContentType = "text/event-stream";
        response.Headers.CacheControl = "no-store";
        // Otherwise, nginx holds the events back until its buffer is full.
        response.Headers["X-Accel-Buffering"] = "no";
    }

    private async Task SendAsync(HttpResponse response, byte[] bytes, CancellationToken left)
    {
        using CancellationTokenSource patience = new(hub.Options.Patience, time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(left, patience.Token);
        try
        {
            await response.Body.WriteAsync(bytes, either.Token);
            await response.Body.FlushAsync(either.Token);
        }
        catch (Exception error) when (error is OperationCanceledException or IOException && patience.IsCancellationRequested)
        {
            // The server closes the connection when a write is cancelled, which looks as if the client had disconnected.
            throw new TimeoutException($"The client read nothing for {hub.Options.Patience}.", error);
        }

        _sentAt = time.GetTimestamp();
    }

    private sealed class HeadOnly : IResult
    {
        public Task ExecuteAsync(HttpContext httpContext)
        {
            SetHeaders(httpContext.Response);
            return Task.CompletedTask;
        }
    }
}
