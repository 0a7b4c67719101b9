using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using System.Text.Json;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>
/// Calls the REST API of one replica on loopback in its namespace. Nodes and rings are read locally, without waiting for the leader.
/// </summary>
public sealed class ReplicaApi(int replica) : IDisposable
{
    private static readonly Uri Loopback = new($"http://127.0.0.1:{Topology.ApiPort}");
    private readonly HttpClient _http = CreateClient(replica, Eventually.Patience);

    public int Replica { get; } = replica;

    /// <summary>The address of the API for other machines, in a cluster without TLS.</summary>
    public static Uri PrivateBase(int replica) => new($"http://{Topology.PrivateAddress(replica)}:{Topology.ApiPort}");

    /// <summary>Creates a client with the rights of root on the replica's machine.</summary>
    public static HttpClient CreateClient(int replica, TimeSpan timeout) =>
        new(new LocalTokenHandler(Topology.Replica(replica))) { Timeout = timeout };

    /// <summary>Uses a token for all further requests, instead of the local one.</summary>
    public void Authorize(string token) => _http.DefaultRequestHeaders.Authorization = new("Bearer", token);

    /// <param name="method">The HTTP method.</param>
    /// <param name="path">The path and query.</param>
    /// <param name="body">Sent as JSON; bytes are sent as they are.</param>
    /// <param name="key">The Idempotency-Key, for a request that may be repeated.</param>
    public async Task<HttpResponseMessage> SendAsync(
        HttpMethod method, string path, object? body = null, string? key = null, CancellationToken cancellation = default)
    {
        using var request = new HttpRequestMessage(method, new Uri(Loopback, path))
        {
            Content = body is null ? null : body is byte[] bytes ? new ByteArrayContent(bytes) : JsonContent.Create(body),
        };
        if (key is not null)
        {
            request.Headers.Add("Idempotency-Key", key);
        }

        return await _http.SendAsync(request, cancellation);
    }

    /// <summary>
    /// Sends a request, and repeats it while the response is 503, as docs/reference/rest.md tells callers to. A busy machine can cause
    /// an election at any time.
    /// </summary>
    public async Task<HttpResponseMessage> SendWithLeaderAsync(HttpMethod method, string path, object? body = null)
    {
        var key = method == HttpMethod.Get ? null : $"{Guid.NewGuid()}";
        for (var watch = Stopwatch.StartNew(); ; await Task.Delay(100))
        {
            var response = await SendAsync(method, path, body, key);
            if (response.StatusCode != HttpStatusCode.ServiceUnavailable || watch.Elapsed > Eventually.Patience)
            {
                return response;
            }

            response.Dispose();
        }
    }

    public Task<JsonElement> GetAsync(string path) => WriteAsync(HttpMethod.Get, path);

    public Task<string> GetTextAsync(string path) => SucceedAsync(HttpMethod.Get, path, body: null);

    /// <summary>Returns the events of the cluster after a log index.</summary>
    public async Task<List<EventView>> EventsAsync(long after = 0) =>
        [.. (await GetAsync($"/api/v1/events?after={after}")).GetProperty("events").EnumerateArray().Select(e => new EventView(
            e.GetProperty("index").GetInt64(), e.GetProperty("log_time_ms").GetInt64(), e.GetProperty("kind").GetString()!,
            e.GetProperty("subject").GetString()!, e.GetProperty("cause").GetString()!))];

    /// <summary>Waits until this replica has applied all that is committed now, and returns its log index.</summary>
    public async Task<long> CatchUpAsync() => (await GetAsync("/api/v1/blocks")).GetProperty("applied_index").GetInt64();

    public async Task<string> IdAsync() => (await GetAsync("/api/v1/status")).GetProperty("replica").GetProperty("id").GetString()!;

    public async Task<bool> IsReadyAsync()
    {
        using var response = await SendAsync(HttpMethod.Get, "/readyz");
        return response.StatusCode == HttpStatusCode.OK;
    }

    public async Task<ReplicaView> StatusAsync()
    {
        var status = await GetAsync("/api/v1/status");
        var raft = status.GetProperty("raft");
        var dataPlane = status.GetProperty("data_plane");
        return new(
            string.Equals(raft.GetProperty("role").GetString(), "leader", StringComparison.OrdinalIgnoreCase),
            raft.GetProperty("term").GetInt64(),
            status.GetProperty("nodes").GetProperty("routable").GetInt32(),
            dataPlane.GetProperty("applied_index").GetInt64(),
            dataPlane.GetProperty("applied_index").GetInt64() >= raft.GetProperty("applied_index").GetInt64(),
            dataPlane.GetProperty("table_digest").GetString() ?? "");
    }

    public async Task<List<FindingView>> FindingsAsync() =>
        (await GetAsync("/api/v1/status")).GetProperty("findings").Deserialize<List<FindingView>>(JsonSerializerOptions.Web)!;

    public Task WaitForFindingAsync(string start) => Eventually.HoldsAsync($"the status has the {start}", async () =>
        (await FindingLinesAsync()).Exists(problem => problem.StartsWith(start, StringComparison.Ordinal)));

    /// <summary>Returns the outages and risks, each as severity, code and message.</summary>
    public async Task<List<string>> FindingLinesAsync() => (await GetAsync("/api/v1/status")).TryGetProperty("health", out var health)
        ? [.. health.GetProperty("findings").EnumerateArray().Where(found => !found.GetProperty("severity").ValueEquals("note"))
            .Select(found => $"{found.GetProperty("severity")} {found.GetProperty("code")}: {found.GetProperty("message")}")]
        : [];

    /// <summary>Returns the replicas that this one refuses, by address.</summary>
    public async Task<Dictionary<string, JsonElement>> RefusedAsync() =>
        (await GetAsync("/api/v1/cluster")).GetProperty("refused").EnumerateArray()
            .ToDictionary(refusal => refusal.GetProperty("address").GetString()!, StringComparer.Ordinal);

    /// <summary>Waits until a replica that lost its data is refused, and returns the id of the member that it was.</summary>
    public async Task<string> FormerMemberAsync(int lost)
    {
        var reason = "";
        await Eventually.HoldsAsync($"lb-{lost} is refused without its data", async () =>
        {
            reason = (await RefusedAsync()).TryGetValue(BareReplicas.Address(lost), out var refusal)
                ? refusal.GetProperty("reason").GetString()!
                : "";
            return reason.Contains("galectl cluster replace ", StringComparison.Ordinal);
        });
        return reason.Split(' ')[^1].TrimEnd('`');
    }

    /// <summary>Sends a write request and returns the response.</summary>
    /// <exception cref="HttpRequestException">The request was not successful.</exception>
    public async Task<JsonElement> WriteAsync(HttpMethod method, string path, object? body = null) =>
        JsonDocument.Parse(await SucceedAsync(method, path, body)).RootElement;

    /// <summary>Returns a node by name, as this replica knows it; null if there is none.</summary>
    public async Task<NodeView?> NodeAsync(string name)
    {
        var nodes = await GetAsync("/api/v1/nodes?consistency=local");
        return nodes.GetProperty("nodes").EnumerateArray()
            .Where(node => node.GetProperty("id").GetString() == name)
            .Select(node => new NodeView(
                node.GetProperty("state").GetString() ?? "", node.GetProperty("passes").GetInt32(), node.GetProperty("fails").GetInt32()))
            .SingleOrDefault();
    }

    /// <summary>Returns the replica that has each address that moves, as this one knows it; 0 if none has it.</summary>
    public async Task<Dictionary<IPAddress, int>> HoldersAsync() =>
        (await GetAsync("/api/v1/addresses?consistency=local")).GetProperty("addresses").EnumerateArray().ToDictionary(
            a => IPAddress.Parse(a.GetProperty("address").GetString()!),
            a => a.GetProperty("holder_address") is { ValueKind: JsonValueKind.String } at
                ? IPEndPoint.Parse(at.GetString()!).Address.GetAddressBytes()[3]
                : 0);

    /// <summary>Returns the share of the service's slots by node name.</summary>
    public async Task<Dictionary<string, double>> RingAsync(string service)
    {
        var ring = await GetAsync($"/api/v1/services/{service}/ring?consistency=local");
        return ring.GetProperty("shares").EnumerateArray().ToDictionary(
            node => node.GetProperty("node").GetString()!, node => node.GetProperty("share").GetDouble(), StringComparer.Ordinal);
    }

    public void Dispose() => _http.Dispose();

    private async Task<string> SucceedAsync(HttpMethod method, string path, object? body)
    {
        using var response = await SendWithLeaderAsync(method, path, body);
        var answer = await response.Content.ReadAsStringAsync();
        return response.IsSuccessStatusCode
            ? answer
            : throw new HttpRequestException($"{method} {path}: {(int)response.StatusCode} {answer}", null, response.StatusCode);
    }
}

/// <summary>The values of a replica's status that the tests use.</summary>
/// <param name="AppliedIndex">The log index of the table in the kernel.</param>
/// <param name="InKernel">Whether the kernel uses the table of everything that is applied.</param>
public sealed record ReplicaView(bool IsLeader, long Term, int Routable, long AppliedIndex, bool InKernel, string TableDigest);

/// <summary>The values of a finding that the tests use.</summary>
public sealed record FindingView(string Code, string? Service, string? Node, string? Replica);

/// <summary>An event in the log.</summary>
public sealed record EventView(long Index, long LogTimeMs, string Kind, string Subject, string Cause);

/// <summary>The values of a node that the tests use.</summary>
public sealed record NodeView(string State, int Passes, int Fails);
