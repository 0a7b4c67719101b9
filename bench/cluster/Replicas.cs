using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;

namespace GaleLb.Bench.Cluster;

/// <summary>The status of a replica.</summary>
/// <param name="Kernel">The log index of the table that its kernel uses.</param>
internal sealed record ReplicaState(bool Leads, bool HasLeader, int Total, int Routable, long Applied, long Kernel, long Last);

/// <summary>Three real gale-lb processes and their REST API.</summary>
internal sealed class Replicas : IDisposable
{
    public const int Count = Site.Replicas;

    /// <summary>
    /// The nice value for other processes. It cancels the higher priority that run.sh gives to the process with the nodes.
    /// </summary>
    public const string Nice = "10";

    private readonly Site _site;
    private readonly Daemon?[] _processes = new Daemon?[Count + 1];
    private readonly ClusterKey? _key;
    private readonly HttpClient _http;

    public Replicas(Site site, ClusterKey? key)
    {
        (_site, _key) = (site, key);
        _http = new(new SocketsHttpHandler { UseProxy = false, SslOptions = _key?.Trust }) { Timeout = TimeSpan.FromSeconds(5) };
        _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", Site.Token);
    }

    /// <summary>Whether the replicas keep half of the nodes' priority. Without any, the handshakes of the nodes starve Raft.</summary>
    public bool HasPriority { get; init; }

    public static IEnumerable<int> All => Enumerable.Range(1, Count);

    /// <param name="sections">Further sections of all configuration files.</param>
    public void Start(string sections)
    {
        foreach (int replica in All)
        {
            Directory.CreateDirectory(Path.Combine(_site.Data, $"lb-{replica}"));
            File.WriteAllText(ConfigOf(replica), _site.Configure(replica, _site.Data, _key, "GALE_CHECKS_TIMEOUT=5s") + sections);
            Start(replica);
        }
    }

    public void Start(int replica) => _processes[replica] = _site.Start(
        replica, Path.Combine(_site.Data, $"lb-{replica}", "log"),
        ["nice", "-n", HasPriority ? "5" : Nice, Repository.Binary("gale-lb"), "--config", ConfigOf(replica)]);

    /// <summary>Waits for a leader, and returns what nodes need.</summary>
    public async Task<NodeCredentials> AdmitNodesAsync() =>
        _key is null
            ? NodeCredentials.None
            : NodeCredentials.Of(_key, await _site.CreateNodeTokenAsync(_key, await LeaderAsync(All), 5555));

    /// <summary>Stops the process. Its kernel still accepts connections.</summary>
    public void Pause(int replica) => _processes[replica]!.Pause();

    public void Resume(int replica) => _processes[replica]!.Resume();

    public void Kill(int replica)
    {
        _processes[replica]!.Dispose();
        _processes[replica] = null;
    }

    /// <summary>
    /// Simulates a power failure: other machines receive no more packets from the replica, not even the end of its connections.
    /// </summary>
    public void CutPower(int replica)
    {
        SetCables(replica, "down");
        Kill(replica);
    }

    public void RestorePower(int replica)
    {
        SetCables(replica, "up");
        Start(replica);
    }

    public TimeSpan ProcessorTime(int replica) => _processes[replica]!.ProcessorTime;

    public double ResidentMegabytes(int replica) => _processes[replica]!.ResidentBytes / 1e6;

    /// <summary>Returns null while the replica does not answer.</summary>
    public async Task<ReplicaState?> StateAsync(int replica)
    {
        if (await GetAsync(replica, "status") is not { } status)
            return null;
        JsonElement raft = status.GetProperty("raft"), nodes = status.GetProperty("nodes");
        return new ReplicaState(
            raft.GetProperty("role").GetString() == "leader", raft.GetProperty("leader_contact").GetBoolean(),
            nodes.GetProperty("total").GetInt32(), nodes.GetProperty("routable").GetInt32(), raft.GetProperty("applied_index").GetInt64(),
            status.GetProperty("data_plane").GetProperty("applied_index").GetInt64(), raft.GetProperty("last_index").GetInt64());
    }

    /// <summary>Returns the index and subject of the events of one kind after an index, as one replica has them.</summary>
    /// <exception cref="TimeoutException">The replica does not answer.</exception>
    public async Task<List<(long Index, string Node)>> EventsAsync(int replica, long after, string kind)
    {
        const int Attempts = 30;
        JsonElement? events;
        for (int attempt = 1; (events = await GetAsync(replica, $"events?after={after}&consistency=local")) is null; attempt++)
        {
            if (attempt == Attempts)
                throw new TimeoutException($"Replica {replica} gave no events in {Attempts} attempts, so {kind} cannot be counted.");
            await Task.Delay(TimeSpan.FromSeconds(1));
        }

        return
        [
            .. events.Value.GetProperty("events").EnumerateArray().Where(e => e.GetProperty("kind").GetString() == kind)
                .Select(e => (e.GetProperty("index").GetInt64(), e.GetProperty("subject").GetString()!)),
        ];
    }

    /// <summary>Sends a write request and returns its index.</summary>
    public async Task<long> WriteAsync(int replica, string path)
    {
        using HttpResponseMessage answer = await _http.PostAsync(UriOf(replica, path), content: null);
        string text = await answer.Content.ReadAsStringAsync();
        using JsonDocument document = JsonDocument.Parse(text);
        return answer.IsSuccessStatusCode
            ? document.RootElement.GetProperty("index").GetInt64()
            : throw new InvalidOperationException($"{path}: {text}");
    }

    /// <summary>The answer to the last write request that was refused.</summary>
    public string Refusal { get; private set; } = "";

    /// <summary>Returns false if the cluster cannot do it now.</summary>
    public async Task<bool> WriteAsync(HttpMethod method, string path, string body)
    {
        using HttpRequestMessage request = new(method, UriOf(1, path))
        {
            Content = new StringContent(body, Encoding.UTF8, "application/json"),
        };
        using HttpResponseMessage answer = await _http.SendAsync(request);
        if (answer.IsSuccessStatusCode)
            return true;
        Refusal = $"{path}: {await answer.Content.ReadAsStringAsync()}";
        return answer.StatusCode is HttpStatusCode.Conflict or HttpStatusCode.ServiceUnavailable
            ? false
            : throw new InvalidOperationException(Refusal);
    }

    /// <summary>Transfers leadership to another replica, if that is possible at the moment.</summary>
    public async Task TransferAsync()
    {
        try
        {
            using HttpResponseMessage answer = await _http.PostAsync(UriOf(1, "cluster/transfer-leadership"), content: null);
            if (!answer.IsSuccessStatusCode)
                Console.Error.WriteLine($"cluster: no transfer: {await answer.Content.ReadAsStringAsync()}");
        }
        catch (Exception error) when (error is HttpRequestException or TaskCanceledException)
        {
            Console.Error.WriteLine($"cluster: no transfer: {error.Message}");
        }
    }

    public async Task<int> LeaderAsync(params IEnumerable<int> among)
    {
        while (true)
        {
            foreach (int replica in among)
            {
                if (await StateAsync(replica) is { Leads: true })
                    return replica;
            }

            await Task.Delay(5);
        }
    }

    public void Dispose()
    {
        foreach (int replica in All.Where(r => _processes[r] is not null))
            Kill(replica);
        _http.Dispose();
    }

    private async Task<JsonElement?> GetAsync(int replica, string path)
    {
        try
        {
            using HttpResponseMessage answer = await _http.GetAsync(UriOf(replica, path));
            using JsonDocument document = JsonDocument.Parse(await answer.Content.ReadAsByteArrayAsync());
            return answer.IsSuccessStatusCode ? document.RootElement.Clone() : null;
        }
        catch (Exception error) when (error is HttpRequestException or TaskCanceledException)
        {
            return null;
        }
    }

    private Uri UriOf(int replica, string path) => new($"{_site.Scheme}://{Site.Address(replica)}:5555/api/v1/{path}");

    private void SetCables(int replica, string state)
    {
        foreach (string side in new[] { "pub", "priv" })
            Command.Succeed("ip", "-n", $"{_site.Prefix}switch-{side}", "link", "set", $"lb-{replica}", state);
    }

    private string ConfigOf(int replica) => Path.Combine(_site.Data, $"lb-{replica}", "lb.toml");
}
