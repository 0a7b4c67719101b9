namespace GaleLb.LoadBalancer.Runtime;

/// <summary>The kinds of work of this process, apart from REST requests.</summary>
internal static class Work
{
    /// <summary>Keeps addresses and routes. Nothing here may visit all nodes, or take a lock of other work.</summary>
    public static readonly WorkThread Leases = new("leases");

    /// <summary>Sends and takes copies of connections.</summary>
    public static readonly WorkThread Copies = new("copies");

    /// <summary>Takes the heartbeats of nodes, and decides about their health.</summary>
    public static readonly WorkThread Nodes = new("nodes");

    /// <summary>Begins the TLS handshakes of nodes.</summary>
    public static readonly WorkThread NodeHandshakes = new("node_handshakes");

    public static readonly WorkThread Checks = new("checks");

    /// <summary>Probes the paths to nodes.</summary>
    public static readonly WorkThread Probes = new("probes");

    /// <summary>Builds rings, and writes forwarding tables to the kernel.</summary>
    public static readonly WorkThread Tables = new("tables");

    /// <summary>Reads and compares configuration files, and computes digests of the state.</summary>
    public static readonly WorkThread Files = new("files");

    /// <summary>The default for calls of other replicas.</summary>
    public static readonly WorkThread Peers = new("peers");

    /// <summary>The default for periodic work.</summary>
    public static readonly WorkThread Background = new("background");

    public static IEnumerable<WorkThread> All => [Leases, Copies, Nodes, NodeHandshakes, Checks, Probes, Tables, Files, Peers, Background];

    /// <summary>Continues an asynchronous method in the thread pool. That is only for Raft, and for waiting behind it.</summary>
    public static System.Runtime.CompilerServices.ConfiguredTaskAwaitable EnterPool() =>
        Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
}
