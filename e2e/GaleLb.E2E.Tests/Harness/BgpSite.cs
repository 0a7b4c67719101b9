using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>Replicas in their own racks, a Linux router and a server, with the addresses of bgp.md. See e2e/bgp/network.sh.</summary>
/// <param name="name">Of the directory with files and logs.</param>
public sealed class BgpSite(string name, int replicas, int nodeRack) : IAsyncDisposable
{
    public static readonly IPEndPoint Four = IPEndPoint.Parse("198.51.100.10:80"), Six = IPEndPoint.Parse("[2001:db8:100::10]:80");

    private const int Connections = 30;

    private readonly string _directory = Repository.Scratch(Path.Combine(Lane.Directory, $"bgp-{name}"));
    private readonly RoutingDaemons _birds = new();
    private readonly List<Daemon> _running = [];
    private readonly Dictionary<int, Daemon> _replicas = [];
    private readonly Dictionary<IPEndPoint, Daemon> _servers = [];
    private readonly ImmutableArray<ReplicaApi> _apis = [.. Enumerable.Range(1, replicas).Select(replica => new ReplicaApi(replica))];

    public static NetworkNamespace Router => new($"{Topology.Prefix}router");

    private IEnumerable<int> All => Enumerable.Range(1, replicas);

    public static Task<string> IpAsync(NetworkNamespace space, string command) =>
        Command.SucceedAsync("ip", ["-n", space.Name, .. command.Split(' ')]);

    public static Task PlugAsync(int replica, bool plugged, params IEnumerable<string> interfaces) =>
        Task.WhenAll(interfaces.Select(one => IpAsync(Router, $"link set lb-{replica}-{one} {(plugged ? "up" : "down")}")));

    /// <summary>Counts the router's next hops in all routes that contain an address.</summary>
    public static async Task<int> PathsAsync(IPAddress to, NetworkNamespace? router = null) =>
        (await IpAsync(router ?? Router, $"{(to.AddressFamily == AddressFamily.InterNetwork ? "-4" : "-6")} route show match {to}"))
        .Split(' ').Count(word => word == "via");

    public static Task WaitForPathsAsync(int four, int six) => Eventually.HoldsAsync(
        $"the router has {four} paths for IPv4 and {six} for IPv6",
        async () => await PathsAsync(Four.Address) == four && await PathsAsync(Six.Address) == six);

    public ReplicaApi Api(int replica) => _apis[replica - 1];

    public Daemon Replica(int replica) => _replicas[replica];

    public Daemon Server(IPEndPoint service) => _servers[service];

    /// <summary>The uplinks have only link-local addresses, and the replicas have no default route.</summary>
    public bool IsUnnumbered { get; init; }

    /// <param name="file">Returns what the page has in the file of a replica.</param>
    public async Task StartAsync(Func<int, string> file)
    {
        await Command.SucceedAsync(
            Repository.Script("bgp/network.sh"), Topology.Prefix, $"{replicas}", $"{nodeRack}", IsUnnumbered ? "unnumbered" : "numbered");
        StartServer(Four);
        StartServer(Six);
        var key = await ClusterKey.CreateAsync(_directory);
        foreach (var replica in All)
        {
            await File.WriteAllTextAsync($"{_directory}/lb-{replica}.toml", Complete(file(replica), replica, key));
            StartReplica(replica);
        }
    }

    public void StartReplica(int replica) => _replicas[replica] =
        Start(Topology.Replica(replica), $"lb-{replica}", Repository.Binary("gale-lb"), "--config", $"{_directory}/lb-{replica}.toml");

    public void StartServer(IPEndPoint service) =>
        _servers[service] = Start(
            Topology.Node(1), "server", Repository.Script("servers/http_node.py"), "node-1", NodeAddress(service), "80");

    /// <summary>BFD gets more time than on the page, because processes wait for each other on a busy machine.</summary>
    public Task StartBirdAsync(int replica, string file) => _birds.StartAsync(
        Topology.Replica(replica), $"{_directory}/bird-{replica}",
        BgpPage.Edit(file, ("id 203.0.113.2", $"id 203.0.113.{replica + 1}"), ("multiplier 3", "multiplier 30")));

    /// <param name="import">The router's filter.</param>
    public Task StartRouterAsync(string import = "all")
    {
        var sessions =
            from n in All
            from peer in $"203.0.113.{n + 1} 2001:db8::{n + 1} 198.18.0.{n + 1} 2001:db8:2::{n + 1} 10.0.{n}.2 fd00:{n}::2".Split(' ')
            let family = peer.Contains(':') ? "ipv6" : "ipv4"
            select $$"""protocol bgp from replica { neighbor {{peer}} as 65001; {{family}} { import {{import}}; export none; }; }""";
        return _birds.StartAsync(Router, $"{_directory}/bird-router", $$"""
            router id 203.0.113.1;
            protocol device { }
            protocol bfd { interface "*" { interval 100 ms; multiplier 30; }; }
            protocol kernel { merge paths on; ipv4 { export all; }; }
            protocol kernel { merge paths on; ipv6 { export all; }; }
            template bgp replica { local as 65000; bfd on; connect delay time 1; connect retry time 1; error wait time 1, 1; }
            {{string.Join('\n', sessions)}}
            """);
    }

    /// <param name="version">8 or 10.</param>
    public async Task<Daemon> StartFrrAsync(int version, NetworkNamespace space, string file)
    {
        var home = Directory.CreateDirectory($"{_directory}/frr-{space.Name}").FullName;
        await File.WriteAllTextAsync($"{home}/frr.conf", file);
        await Command.SucceedAsync(Repository.Script("bgp/frr.sh"), $"{version}", "unpack");
        return Start(space, $"frr-{space.Name}", "unshare", "--mount", Repository.Script("bgp/frr.sh"), $"{version}", "run", home);
    }

    public static Task<string> GalectlAsync(string command) => Command.SucceedAsync(
        "nsenter", [$"--net={Topology.Replica(1).Path}", "env", "GALECTL_TIMEOUT=1m", Repository.Binary("galectl"), .. command.Split(' ')]);

    public Task WaitForFindingAsync(string code, string words) => Eventually.HoldsAsync($"{code} names {words}", async () =>
        (await Api(1).GetAsync("/api/v1/status")).GetProperty("findings").EnumerateArray()
        .Any(finding => Text(finding, "code") == code && Text(finding, "message").Contains(words)));

    /// <summary>Opens further connections of both IP versions, and returns the names of all once each replica knows them.</summary>
    public async Task<IReadOnlyList<string>> OpenCopiedAsync(HeldConnections held)
    {
        await WaitForAnswersAsync();
        await held.OpenAsync(Connections, TimeSpan.Zero, Four, Six);
        IReadOnlyList<string> names = [];
        await Eventually.HoldsAsync("all replicas know the connections", async () =>
        {
            names = held.Open;
            return (await Task.WhenAll(_apis.Select(CopiedConnections.ListAsync))).All(known => known.IsSupersetOf(names));
        });
        names.Should().NotBeEmpty();
        return names;
    }

    public static Task WaitForAnswersAsync() => Task.WhenAll(new[] { Four, Six }.Select(service => Eventually.HoldsAsync(
        $"{service} answers", async () => (await ClientRequests.ManyAsync(service, Connections)).All(answer => answer.Failure is null))));

    public async ValueTask DisposeAsync()
    {
        _birds.Dispose();
        _running.ForEach(daemon => daemon.Dispose());
        _apis.ToList().ForEach(api => api.Dispose());
        await Command.SucceedAsync(Repository.Script("topology.sh"), "-p", Topology.Prefix, "down");
    }

    private static string Text(JsonElement item, string field) => item.GetProperty(field).GetString()!;

    private string NodeAddress(IPEndPoint service) => service.Equals(Four) ? $"10.0.{nodeRack}.11" : $"fd00:{nodeRack}::11";

    /// <summary>Adds what the page leaves to the installation. The node has a server for each IP version.</summary>
    private string Complete(string file, int replica, ClusterKey key)
    {
        var entries = string.Join(", ", All.Select(n => $"{{ ip = '10.0.{n}.2', port = 9090 }}"));
        file = file.Contains(ConfigurationText.Quorum) ? file : file.WithKeys(ConfigurationText.Quorum, $"addresses = [{entries}]");
        file = file.WithKeys(ConfigurationText.Quorum, $"data_directory = '{_directory}/lb-{replica}'");
        file = file.WithKeys("[security]", $"cluster_key = '{key.KeyFile}'");
        return $"""
            {file.WithKeys("[data_plane]", $"pin_path = '{Topology.Pins}'")}
            [private_interface]
            net_interface_private = "eth0"
            [[nodes]]
            name = "node-1"
            ip = "{NodeAddress(Four)}"
            second_ip = "{NodeAddress(Six)}"
            """;
    }

    private Daemon Start(NetworkNamespace space, string log, string program, params IEnumerable<string> arguments)
    {
        _running.Add(Daemon.Start(space, $"{_directory}/{log}.log", program, arguments));
        return _running[^1];
    }
}
