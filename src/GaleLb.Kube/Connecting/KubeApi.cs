using System.Buffers;
using System.Collections.Concurrent;
using System.IO.Pipelines;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using GaleLb.Configuration;
using GaleLb.Platform;

namespace GaleLb.Kube.Connecting;

/// <summary>Sends requests to an API server. Every failure is an <see cref="HttpRequestException"/> with a message for users.</summary>
/// <param name="http">A client of <see cref="ServerAccess.CreateClient"/>.</param>
internal sealed class KubeApi(HttpClient http, TimeProvider time)
{
    /// <summary>The time limit of a write, and of the start of a watch.</summary>
    public static readonly TimeSpan RequestLimit = TimeSpan.FromSeconds(15);

    /// <summary>The time limit of a page of a list. API servers have the same.</summary>
    public static readonly TimeSpan PageLimit = TimeSpan.FromSeconds(60);

    /// <summary>The API server stores objects of 3 MB at most, and JSON has up to six bytes for each of theirs.</summary>
    private const int LineBytesMax = 32 * 1024 * 1024;

    /// <summary>The last refusal with Retry-After. Events can have a limit of their own, which must not delay patches.</summary>
    private readonly ConcurrentDictionary<HttpMethod, (long At, KubeApiException Error)> _refusals = new();

    /// <summary>Reads a page while it arrives.</summary>
    public Task<T> GetAsync<T>(string path, JsonTypeInfo<T> type, CancellationToken cancellation) =>
        ExchangeAsync(HttpMethod.Get, path, null, PageLimit, (body, limit) => ReadAsync(body, type, limit.Token), cancellation);

    /// <summary>Writes. Until a Retry-After has passed, all requests with that method fail in the same way, and are not sent.</summary>
    public async Task<T> SendAsync<T>(
        HttpMethod method, string path, HttpContent content, JsonTypeInfo<T> type, CancellationToken cancellation)
    {
        if (_refusals.TryGetValue(method, out (long At, KubeApiException Error) last)
            && time.GetElapsedTime(last.At) < last.Error.RetryAfter)
        {
            content.Dispose();
            throw new KubeApiException(last.Error.Status);
        }

        try
        {
            return await ExchangeAsync(
                method, path, content, RequestLimit, (body, limit) => ReadAsync(body, type, limit.Token), cancellation);
        }
        catch (KubeApiException e) when (e.RetryAfter > TimeSpan.Zero && e.Status.Code is 429 or >= 500)
        {
            _refusals[method] = (time.GetTimestamp(), e);
            throw;
        }
    }

    /// <summary>Passes on the lines of a stream. Returns false if <paramref name="duration"/> passed before the server ended it.</summary>
    public Task<bool> WatchAsync(
        string path, TimeSpan duration, Action started, Action<ReadOnlySequence<byte>> receive, CancellationToken cancellation) =>
        ExchangeAsync(HttpMethod.Get, path, null, RequestLimit, async (body, limit) =>
        {
            limit.Restart(duration);
            started();
            try
            {
                await ReadLinesAsync(body, receive, limit.Token);
                return true;
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                return false;
            }
        }, cancellation);

    private async Task<T> ExchangeAsync<T>(
        HttpMethod method, string path, HttpContent? content, TimeSpan allowed, Func<Stream, TimeLimit, Task<T>> read,
        CancellationToken cancellation)
    {
        using TimeLimit limit = new(allowed, time, cancellation);
        using HttpRequestMessage request = new(method, path) { Content = content, Version = HttpVersion.Version20 };
        request.Headers.Accept.ParseAdd("application/json");
        try
        {
            using HttpResponseMessage response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, limit.Token);
            await using Stream body = await response.Content.ReadAsStreamAsync(limit.Token);
            return response.IsSuccessStatusCode
                ? await read(body, limit)
                : throw new KubeApiException(await ReadRefusalAsync(response, body, limit.Token), RetryAfterOf(response));
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            throw new HttpRequestException($"{http.BaseAddress?.Authority}: no answer within {DurationText.Format(allowed)}", e);
        }
        catch (IOException e)
        {
            throw new HttpRequestException($"{http.BaseAddress?.Authority}: the connection broke: {ServerAccess.Cause(e)}", e);
        }
        catch (JsonException e)
        {
            throw new HttpRequestException($"{http.BaseAddress?.Authority}: the answer is not that of an API server: {e.Message}", e);
        }
    }

    private TimeSpan? RetryAfterOf(HttpResponseMessage response) =>
        response.Headers.RetryAfter?.Delta ?? (response.Headers.RetryAfter?.Date - time.GetUtcNow());

    private static async Task<T> ReadAsync<T>(Stream body, JsonTypeInfo<T> type, CancellationToken cancellation) =>
        await JsonSerializer.DeserializeAsync(body, type, cancellation) ?? throw new JsonException("It is null.");

    private static async Task ReadLinesAsync(Stream body, Action<ReadOnlySequence<byte>> receive, CancellationToken cancellation)
    {
        PipeReader pipe = PipeReader.Create(body, new StreamPipeReaderOptions(bufferSize: 16 * 1024, leaveOpen: true));
        try
        {
            for (long searched = 0; ;)
            {
                ReadResult result = await pipe.ReadAsync(cancellation);
                ReadOnlySequence<byte> rest = result.Buffer;
                while (rest.Slice(searched).PositionOf((byte)'\n') is { } end)
                {
                    receive(rest.Slice(0, end));
                    (rest, searched) = (rest.Slice(rest.GetPosition(1, end)), 0);
                }

                searched = rest.Length;
                if (result.IsCompleted && rest.IsEmpty)
                    return;
                if (result.IsCompleted)
                    throw new IOException("The stream ended within an event.");
                if (rest.Length > LineBytesMax)
                    throw new JsonException("An event has no end.");
                pipe.AdvanceTo(rest.Start, rest.End);
            }
        }
        finally
        {
            await pipe.CompleteAsync();
        }
    }

    private static async Task<ApiStatus> ReadRefusalAsync(HttpResponseMessage response, Stream body, CancellationToken cancellation)
    {
        byte[] buffer = new byte[16 * 1024];
        int length = await body.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancellation);
        try
        {
            if (JsonSerializer.Deserialize(buffer.AsSpan(0, length), WireJson.Default.ApiStatus) is { Kind: "Status" } status)
                return status with { Code = (int)response.StatusCode };
        }
        catch (JsonException)
        {
            // Proxies answer with text or HTML, whose start is shown.
        }

        string text = Encoding.UTF8.GetString(buffer, 0, Math.Min(length, 200)).ReplaceLineEndings(" ").Trim();
        return new ApiStatus(Code: (int)response.StatusCode, Message: text.Length > 0 ? text : response.ReasonPhrase);
    }
}
