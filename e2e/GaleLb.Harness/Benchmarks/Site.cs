using System.Net;

namespace GaleLb.Harness.Benchmarks;

/// <summary>
/// The environment of the benchmark: the namespaces of e2e/topology.sh (three for replicas, one node's for the clients), and one disk.
/// </summary>
public sealed record Site(string Prefix, string Data)
{
    public const int Replicas = 3;

    /// <summary>The token with which benchmarks call the REST API.</summary>
    public const string Token = "bench";

    /// <summary>Whether etcd is installed.</summary>
    public bool HasEtcd { get; init; } = true;

    /// <summary>The directory with another build of gale-lb, which takes the place of etcd; null if there is none.</summary>
    public string? Against { get; init; }

    /// <summary>Whether gale-lb has a cluster key, and other products have TLS.</summary>
    public bool HasKey { get; init; } = string.IsNullOrEmpty(Environment.GetEnvironmentVariable("GALE_BENCH_NO_KEY"));

    public string Scheme => HasKey ? "https" : "http";

    public static IPAddress Address(int replica) => IPAddress.Parse($"10.98.2.{replica}");

    public NetworkNamespace Replica(int replica) => new($"{Prefix}lb-{replica}");

    /// <summary>Starts a program in a replica's namespace.</summary>
    public Daemon Start(int replica, string log, IReadOnlyList<string> command) =>
        Daemon.Start(Replica(replica), log, command[0], command.Skip(1));

    /// <summary>Returns the configuration of a replica, and writes the file with <see cref="Token"/> that it names.</summary>
    /// <param name="directory">The directory for that file, and for a directory lb-N with the replica's data.</param>
    /// <param name="settings">Environment variables for topology.sh.</param>
    public string Configure(int replica, string directory, ClusterKey? key, params IEnumerable<string> settings)
    {
        string token = Path.Combine(directory, "token");
        if (!File.Exists(token))
            File.WriteAllText(token, Token);
        return Command.Succeed("env", [.. settings, Repository.Script("topology.sh"), "-p", Prefix, "lb-config", $"{replica}", directory])
            + $"\n[security]\napi_token_file = \"{token}\"\nallowed_nodes = [\"10.0.0.0/8\"]\n"
            + (key is null ? "" : $"cluster_key = \"{key.KeyFile}\"\n");
    }

    /// <summary>Creates a token for nodes on a replica.</summary>
    public Task<string> CreateNodeTokenAsync(ClusterKey key, int replica, int apiPort) =>
        key.CreateTokenAsync(Replica(replica), "node", "--api", $"127.0.0.1:{apiPort}");
}
