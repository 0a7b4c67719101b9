using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using GaleLb.Api;
using GaleLb.Configuration;
using GaleLb.Platform;
using GaleLb.Platform.Credentials;

namespace GaleLb.Cli.Api;

/// <summary>One request. Paths are relative to <c>/api/v1/</c>, with parts already escaped.</summary>
internal sealed record ApiRequest(HttpMethod Method, string Path)
{
    public ReadOnlyMemory<byte>? Body { get; init; }
    public string ContentType { get; init; } = "application/json";

    /// <summary>The name of the file that is the body; null if it is none.</summary>
    public string? BodyName { get; init; }
    public string? IfMatch { get; init; }

    /// <summary>Set for write requests. It makes retrying on another replica safe if the first one does not respond.</summary>
    public string? IdempotencyKey { get; init; }

    /// <summary>Whether the request is repeated while the replicas have no leader. A read needs that if a write depends on it.</summary>
    public bool AwaitsLeader
    {
        get => field || IdempotencyKey is not null;
        init;
    }

    public bool IsDryRun { get; init; }

    /// <summary>Set if only this replica can answer the request.</summary>
    public Uri? Address { get; init; }

    /// <summary>Additional time that the replica may need before it answers.</summary>
    public TimeSpan ExtraTime { get; init; }

    public static ApiRequest Of<T>(HttpMethod method, string path, T body, JsonTypeInfo<T> type) =>
        new(method, path) { Body = JsonSerializer.SerializeToUtf8Bytes(body, type) };
}

/// <summary>Sends requests to the first replica that answers, in the given order.</summary>
internal sealed class ApiClient : IDisposable
{
    /// <summary>A replica sends a comment at least every 5 s. A stream that is silent for this long is broken.</summary>
    private static readonly TimeSpan SilenceMin = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan RepeatPause = TimeSpan.FromMilliseconds(250);

    private readonly IReadOnlyList<Uri> _addresses;
    private readonly TimeSpan _timeout;
    private readonly TimeProvider _time;
    private readonly HttpClient _http;

    public ApiClient(IReadOnlyList<Uri> addresses, TimeSpan timeout, string? token, SslClientAuthenticationOptions tls, TimeProvider time)
    {
        _addresses = addresses;
        _timeout = timeout;
        _time = time;

        // Do not use a proxy: replicas are on a private network, which proxies usually cannot reach.
        _http = new HttpClient(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false, SslOptions = tls })
        {
            Timeout = Timeout.InfiniteTimeSpan,
        };
        if (token is not null)
        {
            _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
        }
    }

    /// <summary>Whether all addresses but loopback mean https, so that no token of a cluster key is sent without it.</summary>
    public bool RequiresTls { get; init; }

    /// <summary>The name that the certificates of replicas must have; null for their addresses.</summary>
    public string? ServerName { get; init; }

    /// <summary>The directory of <see cref="LocalToken"/>; null if the user has given another token.</summary>
    public string? LocalTokens { get; init; }

    public ProblemText Problems { get; init; } = new([]);

    /// <summary>Waits before a request is repeated.</summary>
    public Func<TimeSpan, CancellationToken, Task> Delay
    {
        get => field ?? ((pause, cancellation) => Task.Delay(pause, _time, cancellation));
        init;
    }

    /// <summary>The replica that gave the last successful answer; null before the first one.</summary>
    public Uri? LastAnswered { get; private set; }

    /// <summary>Requests a document and returns its bytes.</summary>
    /// <exception cref="ApiException">The request was rejected, or no replica answered.</exception>
    public Task<byte[]> GetAsync(string path, CancellationToken cancellation) =>
        SendAsync(new ApiRequest(HttpMethod.Get, path), cancellation);

    /// <summary>Sends a request. With <see cref="ApiRequest.AwaitsLeader"/>, further attempts begin until the timeout.</summary>
    /// <exception cref="ApiException">The request was rejected, or no replica answered.</exception>
    public async Task<byte[]> SendAsync(ApiRequest request, CancellationToken cancellation)
    {
        long started = _time.GetTimestamp();
        Round round = await AskAllAsync(request, cancellation);
        bool mayHaveArrived = round.MayHaveArrived;
        while (round.IsUnavailable && request.AwaitsLeader && _time.GetElapsedTime(started) < _timeout)
        {
            await Delay(RepeatPause, cancellation);
            round = await AskAllAsync(request, cancellation);
            mayHaveArrived |= round.MayHaveArrived;
        }

        if (round.Answer is { } answer)
        {
            return answer;
        }

        string hint = _addresses.Count == 1 ? $"\nTo try other replicas, repeat --api URL or list them in {ApiAddresses.Variable}." : "";
        string doubt = mayHaveArrived && request is { IsDryRun: false, IdempotencyKey: { } key }
            ? $"\nThe request may have been carried out anyway. To repeat it without carrying it out twice, add: --idempotency-key {key}"
            : "";
        throw new ApiException($"no replica could answer{round.Failures}{hint}{doubt}");
    }

    /// <summary>Asks each replica once, until one of them answers.</summary>
    private async Task<Round> AskAllAsync(ApiRequest request, CancellationToken cancellation)
    {
        StringBuilder failures = new();
        bool mayHaveArrived = false, isUnavailable = false;
        foreach (Uri address in request.Address is { } only ? [only] : _addresses)
        {
            string? failure;
            using TimeLimit deadline = new(_timeout + request.ExtraTime, _time, cancellation);
            try
            {
                using HttpRequestMessage message = Message(request, address);
                using HttpResponseMessage response = await _http.SendAsync(message, deadline.Token);
                byte[] body = await response.Content.ReadAsByteArrayAsync(deadline.Token);
                if (response.IsSuccessStatusCode)
                {
                    LastAnswered = address;
                    return new Round(body);
                }

                if (response.StatusCode is not (HttpStatusCode.ServiceUnavailable or HttpStatusCode.BadGateway
                    or HttpStatusCode.GatewayTimeout))
                {
                    throw new ApiException(Refusal(response, body))
                    {
                        Problem = HasProblem(response) ? Parse(body, CliJson.Default.ProblemDocument) : null,
                    };
                }

                failure = Refusal(response, body);
                mayHaveArrived = true;
                isUnavailable |= response.StatusCode == HttpStatusCode.ServiceUnavailable;
            }
            catch (HttpRequestException e)
            {
                failure = Reason(e, address);
                mayHaveArrived |= e.HttpRequestError is HttpRequestError.ResponseEnded or HttpRequestError.InvalidResponse;
            }
            catch (IOException e)
            {
                failure = $"the connection broke: {e.Message}";
                mayHaveArrived = true;
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                failure = $"no answer within {DurationText.Format(_timeout + request.ExtraTime)}";
                mayHaveArrived = true;
            }

            if (request.Address is not null)
            {
                throw new ApiException(failure);
            }

            failures.Append("\n  ").Append(Name(address)).Append(": ").Append(failure);
        }

        return new Round(Answer: null, failures.ToString(), mayHaveArrived, isUnavailable);
    }

    /// <summary>The addresses of the replicas in the configured order.</summary>
    public IReadOnlyList<Uri> Addresses => _addresses;

    /// <summary>Reads the event stream of one replica until it ends, and returns the reason.</summary>
    /// <exception cref="ApiException">The request was rejected, and other replicas would reject it too.</exception>
    public async Task<string> StreamAsync(Uri address, string path, Action<ServerEvent> receive, CancellationToken cancellation)
    {
        TimeSpan silence = _timeout;
        using TimeLimit deadline = new(silence, _time, cancellation);
        try
        {
            using HttpRequestMessage message = Message(new ApiRequest(HttpMethod.Get, path), address);
            using HttpResponseMessage response = await _http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead, deadline.Token);
            if (!response.IsSuccessStatusCode)
            {
                string refusal = Refusal(response, await response.Content.ReadAsByteArrayAsync(deadline.Token));
                return response.StatusCode is HttpStatusCode.ServiceUnavailable or HttpStatusCode.TooManyRequests
                    ? refusal
                    : throw new ApiException(refusal);
            }

            if (response.Content.Headers.ContentType?.MediaType != ServerEvent.MediaType)
            {
                throw new ApiException("this gale-lb does not support event streams");
            }

            silence = _timeout > SilenceMin ? _timeout : SilenceMin;
            using StreamReader lines = new(await response.Content.ReadAsStreamAsync(deadline.Token));
            await ServerEvent.ReadAllAsync(
                () =>
                {
                    deadline.Restart(silence);
                    return lines.ReadLineAsync(deadline.Token);
                },
                receive);
            return "the stream ended";
        }
        catch (HttpRequestException e)
        {
            return Reason(e, address);
        }
        catch (IOException e)
        {
            return $"the connection broke: {e.Message}";
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return $"no data received for {DurationText.Format(silence)}";
        }
    }

    /// <exception cref="ApiException">The response is not a valid document of this API.</exception>
    public static T Parse<T>(byte[] body, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return JsonSerializer.Deserialize(body, type)
                ?? throw new ApiException("the response is null; expected a JSON object of gale-lb's API");
        }
        catch (JsonException e)
        {
            throw new ApiException(
                $"unexpected response at {e.Path}, line {e.LineNumber + 1}; expected JSON of gale-lb's API, found: {Shown(body)}");
        }
    }

    public void Dispose() => _http.Dispose();

    private HttpRequestMessage Message(ApiRequest request, Uri address)
    {
        Uri server = RequiresTls && !address.IsLoopback ? new UriBuilder(Uri.UriSchemeHttps, address.Host, address.Port).Uri : address;
        HttpRequestMessage message = new(request.Method, new Uri(server, "/api/v1/" + request.Path));
        // .NET takes the name for TLS from this header.
        message.Headers.Host = ServerName;
        if (LocalTokens is not null)
        {
            LocalToken.AddTo(message, LocalTokens);
        }

        if (request.Body is { } body)
        {
            message.Content = new ReadOnlyMemoryContent(body);
            message.Content.Headers.ContentType = new MediaTypeHeaderValue(request.ContentType);
        }

        if (request.IfMatch is { } index)
        {
            message.Headers.IfMatch.Add(new EntityTagHeaderValue($"\"{index}\""));
        }

        if (request.IdempotencyKey is { } key)
        {
            message.Headers.Add("Idempotency-Key", key);
        }

        return message;
    }

    private static bool HasProblem(HttpResponseMessage response) =>
        response.Content.Headers.ContentType?.MediaType == "application/problem+json";

    /// <summary>Converts a response with an error status to a message.</summary>
    private string Refusal(HttpResponseMessage response, byte[] body)
    {
        string status = $"{(int)response.StatusCode} {response.ReasonPhrase}".TrimEnd();
        if (!HasProblem(response))
        {
            // gale-lb explains each rejection. A 404 or 405 without an explanation means that this version does not support the request.
            string unknown = response.StatusCode is HttpStatusCode.NotFound or HttpStatusCode.MethodNotAllowed
                ? $" (this gale-lb does not support {response.RequestMessage?.Method} {response.RequestMessage?.RequestUri?.AbsolutePath})"
                : "";
            return body.Length == 0 ? $"answered {status}{unknown}" : $"answered {status}{unknown}: {Shown(body)}";
        }

        return Problems.Of(Parse(body, CliJson.Default.ProblemDocument), status);
    }

    private static string Reason(HttpRequestException e, Uri address) => e switch
    {
        { HttpRequestError: HttpRequestError.NameResolutionError } => "no such host",
        { InnerException: SocketException socket } => socket.SocketErrorCode switch
        {
            SocketError.ConnectionRefused => "connection refused (is gale-lb running there, and is this its api_port?)",
            SocketError.HostUnreachable or SocketError.NetworkUnreachable => "no route to host",
            SocketError.TimedOut => "no answer",
            _ => socket.Message,
        },
        { HttpRequestError: HttpRequestError.SecureConnectionError } => $"TLS failed: {e.InnerException?.Message ?? e.Message}",
        { HttpRequestError: HttpRequestError.InvalidResponse or HttpRequestError.ResponseEnded } => "the server does not speak HTTP, or "
        + "closed the connection"
            + (address.Scheme == Uri.UriSchemeHttps
                ? "; it may have rejected the certificate of --cert"
                : "; a gale-lb with certificates expects https://, except on loopback, and one with a cluster key --token-file"),
        _ => e.Message,
    };

    /// <summary>The name of a replica in messages.</summary>
    public static string Name(Uri address) => address.GetLeftPart(UriPartial.Authority);

    private static string Shown(byte[] body)
    {
        const int shownMax = 200;
        string text = Encoding.UTF8.GetString(body, 0, Math.Min(body.Length, shownMax)).ReplaceLineEndings(" ").Trim();
        return body.Length > shownMax ? text + "…" : text;
    }

    /// <param name="Answer">Null if no replica has answered.</param>
    /// <param name="IsUnavailable">Whether a replica runs but cannot answer now, as during an election.</param>
    private sealed record Round(byte[]? Answer, string Failures = "", bool MayHaveArrived = false, bool IsUnavailable = false);
}
