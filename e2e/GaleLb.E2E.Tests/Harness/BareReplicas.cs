namespace GaleLb.E2E.Tests.Harness;

/// <summary>
/// Replicas that do not forward packets and therefore start quickly. Each can be stopped and restarted with another file or environment.
/// </summary>
public sealed class BareReplicas : IAsyncDisposable
{
    public const string NoKey = "GALE_CLUSTER_KEY=";

    private const string NoCluster = "0000000000000000";

    private readonly Topology _topology;
    private readonly string _directory;
    private readonly Dictionary<int, Daemon> _replicas = [];
    private readonly Dictionary<int, ReplicaApi> _apis = Cluster.AllReplicas.ToDictionary(
        replica => replica, replica => new ReplicaApi(replica));

    private BareReplicas(Topology topology, string directory, ClusterKey key) => (_topology, _directory, Key) = (topology, directory, key);

    /// <summary>All files name it, unless their settings have <see cref="NoKey"/>.</summary>
    public ClusterKey Key { get; }

    /// <summary>Creates the namespaces. No replica is running yet.</summary>
    /// <param name="name">The name of the directory for configurations, logs and data.</param>
    public static async Task<BareReplicas> UpAsync(string name)
    {
        var directory = Repository.Scratch(Path.Combine(Lane.Directory, name));
        var key = await ClusterKey.CreateAsync(directory);
        return new(await Topology.UpAsync(), directory, key);
    }

    public ReplicaApi Api(int replica) => _apis[replica];

    public Daemon Process(int replica) => _replicas[replica];

    public string DataDirectory(int replica) => PathOf(replica, "data");

    /// <summary>The address at which other replicas reach a replica.</summary>
    public static string Address(int replica) => $"{Topology.PrivateAddress(replica)}:{Topology.LoadBalancerPort}";

    /// <summary>Writes the configuration file of a replica. With 0, it is for a replica that never runs.</summary>
    /// <param name="replica">The replica with these addresses and this directory.</param>
    /// <param name="settings">Environment variables for topology.sh.</param>
    public async Task<string> WriteConfigAsync(int replica, params IEnumerable<string> settings)
    {
        var path = PathOf(replica, "lb.toml");
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        await File.WriteAllTextAsync(
            path, await Topology.ReplicaConfigAsync(replica, _directory, [Key.Setting, .. settings, "GALE_XDP_MODE=off"]));
        return path;
    }

    /// <summary>Starts a replica. If it is running, it is stopped first.</summary>
    /// <param name="replica">The number of the replica.</param>
    /// <param name="settings">Environment variables for topology.sh, which writes the configuration file.</param>
    /// <param name="environment">Environment variables for the process, as NAME=VALUE.</param>
    public async Task RestartAsync(int replica, IEnumerable<string> settings, params IEnumerable<string> environment)
    {
        if (_replicas.Remove(replica, out var running))
        {
            await running.TerminateAsync();
            running.Dispose();
        }

        var config = await WriteConfigAsync(replica, settings);
        _replicas[replica] = Daemon.Start(
            Topology.Replica(replica), PathOf(replica, "log"), "env", [.. environment, Repository.Binary("gale-lb"), "--config", config]);
    }

    /// <summary>Kills all running replicas with SIGKILL.</summary>
    public void KillAll()
    {
        foreach (var replica in _replicas.Values)
        {
            replica.Kill();
        }
    }

    /// <summary>
    /// Waits until the replicas have the same leader and the same state, and none of them refuses another. A leader alone is not enough:
    /// until its first entry is applied, a replica does not know the cluster's settings.
    /// </summary>
    public Task<TimeSpan> AgreeAsync(params int[] replicas) => Eventually.HoldsAsync(
        $"replicas {string.Join(", ", replicas)} agree", async () =>
    {
        var states = await Task.WhenAll(replicas.Select(replica => _apis[replica].GetAsync("/api/v1/status")));
        var leaders = states.Select(state => state.GetProperty("raft").GetProperty("leader").GetString()).Distinct().ToList();
        var contact = states.All(state => state.GetProperty("raft").GetProperty("leader_contact").GetBoolean());
        var indexes = states.Select(state => state.GetProperty("raft").GetProperty("applied_index").GetInt64()).Distinct().ToList();
        var clusters = states.Select(state => state.GetProperty("replica").GetProperty("cluster_id").GetString()).Distinct().ToList();
        var refused = (await Task.WhenAll(replicas.Select(replica => _apis[replica].RefusedAsync()))).SelectMany(refusals => refusals.Keys)
            .Intersect(replicas.Select(Address), StringComparer.Ordinal);
        return contact && leaders.Count == 1 && leaders[0] is not null && indexes.Count == 1 && clusters.Count == 1
            && clusters[0] != NoCluster && !refused.Any();
    });

    public async ValueTask DisposeAsync()
    {
        foreach (var replica in _replicas.Values)
        {
            replica.Dispose();
        }

        foreach (var api in _apis.Values)
        {
            api.Dispose();
        }

        await _topology.DisposeAsync();
    }

    private string PathOf(int replica, string file) => Path.Combine(_directory, $"lb-{replica}", file);
}
