using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Soak;

internal enum Failover
{
    None,
    Arp,
    Bgp,
}

internal enum Protection
{
    None,
    Key,
    Certificates,
}

internal enum Interfaces
{
    /// <summary>Clients are in the network of the nodes.</summary>
    One,
    Two,

    /// <summary>Both interfaces are public.</summary>
    Several,
}

/// <summary>What stays the same while a cluster runs.</summary>
/// <param name="Replicas">The members at the start.</param>
/// <param name="Protection">A cluster without any can get a key later.</param>
/// <param name="Keys">Further keys of each lb.toml.</param>
internal sealed record SetUp(int Replicas, Failover Failover, Interfaces Interfaces, Protection Protection, Keys Keys)
{
    public const int Witness = 3;
    public const int PublicNetwork = 1, PrivateNetwork = 2, RoutedNetwork = 9;
    public static readonly ImmutableArray<int> Servers = [1, 2, 3, 4];

    /// <summary>A flow table of about 8,000 slots, which a light flood fills.</summary>
    private static readonly Keys SmallTable = Keys.Of("data_plane.established_flows = 4096", "data_plane.half_open_flows = 1024");

    public bool HasWitness { get; init; }

    public bool HasSourceAddresses { get; init; }

    /// <summary>Whether the first two servers are on the machines of the first two replicas.</summary>
    public bool IsShared { get; init; }

    /// <summary>The servers from this number on have gale-node.</summary>
    public int FirstRegistered { get; init; } = 4;

    /// <summary>Further keys of each node.toml.</summary>
    public Keys AgentKeys { get; init; } = Keys.None;

    /// <summary>The machines for replicas, with those that the cluster can grow to.</summary>
    public int Machines { get; init; } = 3;

    public double FailoverTime => Keys.Number("load_balancer_quorum.failover_time", 0.55);

    public bool HasAutoJoin => Keys["load_balancer_quorum.auto_join"] is not null;

    public bool HasSmallTable => SmallTable.Values.All(Keys.Values.Contains);

    public bool KeepsAddresses => Keys["public_interface.without_quorum"] == "keep";

    /// <summary>The networks with a client. With BGP, the one client is the router too.</summary>
    public ImmutableArray<int> ClientNetworks => Interfaces switch
    {
        Interfaces.One => [PrivateNetwork],
        Interfaces.Several when Failover != Failover.Bgp => [PublicNetwork, PrivateNetwork],
        _ => [PublicNetwork],
    };

    public ImmutableArray<string> Values =>
    [
        $"replicas={Replicas}{(HasWitness ? " with a witness" : "")}", $"failover={Failover}", $"interfaces={Interfaces}",
        $"source_addresses={HasSourceAddresses}", $"shared_machines={IsShared}", $"protection={Protection}",
        $"gale-node={Servers.Count(IsRegistered)}", .. Keys.With(AgentKeys).Values.Select(pair => $"{pair.Key}={pair.Value}"),
    ];

    public static SetUp Draw(Random random)
    {
        var (replicas, hasWitness) = random.Pick((1, false), (3, false), (3, false), (3, true), (5, false));
        var failover = random.Pick(Failover.None, Failover.Arp, Failover.Arp, Failover.Arp, Failover.Bgp, Failover.Bgp);
        var protection = random.Pick(Protection.None, Protection.Certificates, Protection.Key, Protection.Key, Protection.Key);
        var keys = DrawKeys(random, failover)
            .Draw(random, "load_balancer_quorum.auto_join", [protection == Protection.None ? null : "true"]);
        return new(replicas, failover, random.Pick(Enum.GetValues<Interfaces>()), protection, keys)
        {
            HasWitness = hasWitness,
            HasSourceAddresses = failover != Failover.None && !random.OneIn(4),
            IsShared = failover != Failover.Bgp && random.OneIn(3),
            FirstRegistered = random.Pick(2, 4, 5),
            AgentKeys = Keys.None.Draw(random, "health_check.fall", "2"),
            Machines = replicas == 1 || hasWitness ? 3 : 5,
        };
    }

    /// <summary>The machine of an unused node is the client in the private network.</summary>
    public static (NetworkNamespace Space, string Interface, int Host) ClientIn(int network) =>
        network == PublicNetwork ? (Topology.Client, "pub", 100) : (Topology.Node(7), "priv", 17);

    public bool IsBalancer(int replica) => !HasWitness || replica != Witness;

    public bool IsRegistered(int server) => server >= FirstRegistered;

    public bool IsOnReplica(int server) => IsShared && server <= 2;

    public NetworkNamespace MachineOf(int server) => IsOnReplica(server) ? Topology.Replica(server) : Topology.Node(server);

    public int HostOf(int server) => IsOnReplica(server) ? server : 10 + server;

    public IPAddress AddressOf(int server, AddressFamily family = AddressFamily.InterNetwork) =>
        Topology.Address(PrivateNetwork, HostOf(server), family);

    /// <summary>Returns the keys of a replica's lb.toml, which lists this many members.</summary>
    public Keys ReplicaKeys(int replica, int listed, string directory) => Keys.With(Keys.Of(
        "private_interface.net_interface_private = 'priv'",
        "public_interface.net_interface_public = "
            + Interfaces switch { Interfaces.One => "'priv'", Interfaces.Two => "'pub'", _ => "['pub', 'priv']" },
        $"public_interface.failover = '{$"{Failover}".ToLowerInvariant()}'",
        $"load_balancer_quorum.addresses = [{string.Join(", ", Enumerable.Range(1, listed).Select(Entry))}]",
        $"load_balancer_quorum.data_directory = \"{directory}/lb-{replica}/data\"",
        $"data_plane.pin_path = '{Topology.Pins}-{replica}'",
        $"data_plane.shared_machines = {(IsShared ? "true" : "false")}"));

    public Keys NodeKeys(DefinedNode node) => AgentKeys.With(Keys.Of(
        "load_balancer.addresses = ["
            + string.Join(", ", Enumerable.Range(1, Machines).Select(n => $"{{ ip = '{Topology.PrivateAddress(n)}' }}")) + "]",
        $"node.name = '{node.Name}'", $"node.ip = '{AddressOf(node.Server)}'", $"node.service_port = {node.Port}",
        $"forwarding.mode = '{(IsOnReplica(node.Server) ? "none" : "l3")}'"));

    private static Keys DrawKeys(Random random, Failover failover) => Keys.None
        .Draw(random, "data_plane.xdp_mode", "'tc'", "'tc'", "'native'", "'native'", "'generic'")
        .With("public_interface.without_quorum", failover == Failover.Arp && random.OneIn(4) ? "'keep'" : null)
        .Draw(random, "load_balancer_quorum.failover_time", null, "'0.3s'", "'2s'", "'5s'")
        .Draw(random, "load_balancer_quorum.enforce_single_configuration", "true")
        .Draw(random, "load_balancer_quorum.lease_reads", null, "true")
        .Draw(random, "node_health.checks_before_routing", "1")
        .Draw(random, "node_health.checks_timeout", "'3s'")
        .With("node_health.black_list_after_fails", random.Pick("-1", "2"))
        .With("node_health.black_list_expiry", "'5s'")
        .Draw(random, "node_health.max_eject_share", "1.0")
        .Draw(random, "node_health.flow_grace", "'2s'")
        .Draw(random, "data_plane.established_flows", "32768")
        .Draw(random, "data_plane.half_open_flows", "8192")
        .With(random.OneIn(3) ? SmallTable : Keys.None)
        .Draw(random, "data_plane.on_node_failure", null, "'drop'")
        .Draw(random, "data_plane.on_no_nodes", "'drop'")
        .Draw(random, "data_plane.on_exit", "'keep'")
        .Draw(random, "data_plane.clamp_mss", "true")
        .Draw(random, "data_plane.tunnel_sources", "['10.99.0.0/16']")
        .With("connection_log.output", "'none'");

    private string Entry(int replica)
    {
        var sources = HasSourceAddresses ? $", source_addresses = ['10.98.2.5{replica}', 'fd98:2::5{replica}']" : "";
        return $"{{ ip = '{Topology.PrivateAddress(replica)}', port = 9090{(IsBalancer(replica) ? sources : ", role = 'witness'")} }}";
    }
}
