using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>The properties of a test cluster, which are passed to topology.sh.</summary>
/// <param name="IsWide">Whether to use the additional networks of topology.sh -w, and services for both IP versions.</param>
/// <param name="Nodes">The nodes that normally run.</param>
public sealed record ClusterShape(bool IsWide, ImmutableArray<int> Nodes)
{
    /// <summary>One TCP service on the replicas' own addresses.</summary>
    public static readonly ClusterShape Plain = new(IsWide: false, [1, 2, 3]);

    /// <summary>Three nodes for each IP version. Clients' packets are processed in native XDP.</summary>
    public static readonly ClusterShape Wide = new(
        IsWide: true, [.. Topology.WideNodes(AddressFamily.InterNetwork), .. Topology.WideNodes(AddressFamily.InterNetworkV6)])
    {
        XdpMode = "native",
        Decapsulation = "xdp",
    };

    /// <summary>One TCP service of both IP versions, with a node for IPv6.</summary>
    public static readonly ClusterShape Dual = Plain with { IPv6Node = 3 };

    /// <summary>
    /// Like <see cref="Wide"/>, but clients' packets are processed in TC. Senders leave checksums and segmentation to the NIC. The nodes
    /// also decapsulate in TC if the kernel supports it.
    /// </summary>
    public static readonly ClusterShape WideInTc = Wide with { XdpMode = "tc", Decapsulation = "auto" };

    /// <summary>
    /// The replicas do not forward packets, so that they start quickly. Each has a separate file system for its data. The monotonic clock
    /// of the second replica is one day ahead.
    /// </summary>
    public static readonly ClusterShape Faulty = Plain with { DiskMegabytes = 224, AheadReplica = 2, XdpMode = "off" };

    /// <summary>The size of the file system for each replica's data directory; 0 to use the file system of the test run.</summary>
    public int DiskMegabytes { get; init; }

    /// <summary>The services that each node lists, separated by blanks; empty for no list.</summary>
    public string NodeServices { get; init; } = "";

    /// <summary>The replicas do not forward packets. All connections use mutual TLS.</summary>
    public static readonly ClusterShape Secured = Plain with { IsSecured = true, XdpMode = "off" };

    /// <summary>The service of a cluster that is not wide is for UDP too.</summary>
    public bool HasDatagrams { get; init; }

    /// <summary>The only node for IPv6 in a cluster that is not wide; 0 for none.</summary>
    public int IPv6Node { get; init; }

    /// <summary>Whether the HTTP service of each node listens on all its addresses, of both IP versions.</summary>
    public bool HasSecondAddresses { get; init; }

    /// <summary>Whether the files of the replicas list the nodes, which then have no gale-node.</summary>
    public bool HasStaticNodes { get; init; }

    /// <summary>Whether each switch has a <see cref="SwitchCapture"/>.</summary>
    public bool HasCaptures { get; init; } = true;

    public string XdpMode { get; init; } = "auto";

    public string Decapsulation { get; init; } = "auto";

    /// <summary>Whether nodes decapsulate in TC. Their interfaces are veth devices.</summary>
    public bool DecapsulatesInTc => Decapsulation == "auto" && Environment.OSVersion.Version >= new Version(6, 6);

    /// <summary>The replica whose clock is ahead of the others; 0 for none.</summary>
    public int AheadReplica { get; init; }

    /// <summary>Whether the cluster has a key and its nodes a token, as in the README. <see cref="IsSecured"/> replaces both.</summary>
    public bool HasKey { get => field && !IsSecured; init; } = true;

    /// <summary>Whether all processes use certificates, and callers and nodes also tokens.</summary>
    public bool IsSecured { get; init; }

    /// <summary>Whether replicas and nodes start with the last release.</summary>
    public bool StartsReleased { get; init; }

    /// <summary>Whether it has <see cref="Timeouts.Short"/> and the default election_timeout.</summary>
    /// <remarks>By default, only a cluster that starts with a release has them.</remarks>
    public bool? HasShortTimeouts { get; init; }

    /// <summary>
    /// Whether replicas get the processors before other processes. It is for addresses that move: their leases are short by default.
    /// </summary>
    public bool HasPriority { get; init; }

    /// <summary>Whether each replica has a session of its own. The kernel may divide the processors by sessions first.</summary>
    public bool HasSessions { get; init; }

    /// <summary>Returns further environment variables of a replica, as NAME=VALUE.</summary>
    public Func<int, IEnumerable<string>>? Variables { get; init; }

    /// <summary>Changes files or networks before the replicas start.</summary>
    public Func<Cluster, Task> Prepare { get; init; } = _ => Task.CompletedTask;

    /// <summary>Returns the command that starts a replica.</summary>
    /// <param name="replica">The number of the replica.</param>
    /// <param name="binary">The path of the executable.</param>
    public ImmutableArray<string> ReplicaCommand(int replica, string binary) =>
    [
        .. Variables is null ? [] : Variables(replica).Prepend("env"),
        .. HasSessions ? ["setsid"] : Array.Empty<string>(),
        .. HasPriority ? ["nice", "-n", "-10"] : Array.Empty<string>(),
        .. replica == AheadReplica ? ["unshare", "--time", "--monotonic", "86400", "--boottime", "86400"] : Array.Empty<string>(),
        binary,
    ];

    /// <summary>Environment variables for topology.sh, for replicas.</summary>
    public ImmutableArray<string> Settings =>
        [$"GALE_SERVICES={(IsWide ? "wide" : "default")}", $"GALE_XDP_MODE={XdpMode}",
            $"GALE_PROTOCOLS={(HasDatagrams ? "\"tcp\", \"udp\"" : "")}",
            .. HasShortTimeouts ?? StartsReleased ? Timeouts.Short : ["GALE_ELECTION_TIMEOUT=1s"]];

    /// <summary>The last part of each replica's configuration.</summary>
    public string StaticNodes => string.Concat(Nodes.Where(_ => HasStaticNodes).Select(node => $"""

        [[nodes]]
        name = "node-{node}"
        ip = "{NodeAddress(node)}"
        {(HasSecondAddresses ? $"second_ip = '{Topology.Address(2, 10 + node, AddressFamily.InterNetworkV6)}'" : "")}

        """));

    /// <summary>Environment variables for topology.sh, for a node.</summary>
    public ImmutableArray<string> NodeSettings(int node) =>
    [
        .. Settings, $"GALE_DECAPSULATION={Decapsulation}", $"GALE_FAMILY={(Family(node) == AddressFamily.InterNetworkV6 ? 6 : 4)}",
        $"GALE_NODE_SERVICES={NodeServices}",
    ];

    public IPAddress NodeAddress(int node) => Topology.Address(2, 10 + node, Family(node));

    /// <summary>
    /// The address on which a node's HTTP service listens. In a wide cluster it includes addresses that gale-node adds later.
    /// Null stands for all addresses of both IP versions.
    /// </summary>
    public IPAddress? ListenAddress(int node) => (IsWide, Family(node)) switch
    {
        _ when HasSecondAddresses => null,
        (false, _) => NodeAddress(node),
        (true, AddressFamily.InterNetworkV6) => IPAddress.IPv6Any,
        _ => IPAddress.Any,
    };

    /// <summary>
    /// The addresses of a node's UDP service. Each has its own socket, so that responses come from the requested address.
    /// </summary>
    public ImmutableArray<IPAddress> DatagramAddresses(int node) =>
    [
        .. IsWide || HasDatagrams ? [NodeAddress(node)] : Array.Empty<IPAddress>(),
        .. IsWide ? [Topology.DirectAddress(Family(node))] : Array.Empty<IPAddress>(),
    ];

    private AddressFamily Family(int node) =>
        (IsWide ? Topology.WideNodes(AddressFamily.InterNetworkV6).Contains(node) : node == IPv6Node)
            ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork;
}
