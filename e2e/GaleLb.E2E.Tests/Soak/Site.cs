using System.Collections.Immutable;
using System.Net;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Soak;

/// <summary>The machines of a plan, with their files and processes.</summary>
internal sealed class Site(Plan plan, Cluster cluster) : IAsyncDisposable
{
    private readonly Dictionary<int, Server> _servers = SetUp.Servers.ToDictionary(n => n, n => Soak.Server.OfNode(plan.SetUp, n));
    private readonly Dictionary<int, Server> _floatingServers =
        Cluster.AllReplicas.ToDictionary(n => n, n => Soak.Server.OfFloating(plan.Definitions, n));

    private readonly Dictionary<int, Daemon> _agents = [];
    private readonly List<Daemon> _probes = [];
    private readonly List<IDisposable> _running = [];

    public SetUp SetUp => plan.SetUp;

    public Cluster Cluster => cluster;

    public Secrets Secrets { get; } = new(plan.SetUp, cluster);

    public bool HasReleasedAgents { get; set; } = cluster.Shape.StartsReleased;

    /// <summary>Whether an upgrade keeps the state version of the last release.</summary>
    public bool IsPinned { get; set; }

    public Definitions Present { get; set; } = plan.Definitions;

    public ImmutableArray<int> Members { get; set; } = [.. Enumerable.Range(1, plan.SetUp.Replicas)];

    public ImmutableArray<int> Balancers => [.. Members.Where(SetUp.IsBalancer)];

    /// <summary>0 if none is.</summary>
    public int DrainedReplica { get; set; }

    /// <summary>The replicas that have join_only in their files.</summary>
    public HashSet<int> Joining { get; } = [];

    /// <summary>What the clients have been answered by ARP and neighbour discovery.</summary>
    public IEnumerable<string> Probes => _probes.Select(probe => probe.IsRunning ? probe.Log : throw new IOException(probe.Log));

    public IEnumerable<ProcessUse> Processes => Members.Select(n => ProcessUse.Of($"lb-{n}", cluster.Replica(n)))
        .Concat(_agents.Select(agent => ProcessUse.Of($"node-{agent.Key}", agent.Value)));

    public static Task<string> RunAsync(int replica, params string[] command) =>
        Command.SucceedAsync("nsenter", [$"--net={Topology.Replica(replica).Path}", .. command]);

    public Server Server(int server) => _servers[server];

    public Server FloatingServer(int replica) => _floatingServers[replica];

    public Daemon Agent(int server) => _agents[server];

    /// <summary>Returns the servers that may get new connections while nothing has failed.</summary>
    public ImmutableArray<int> InUse(DefinedService target)
    {
        if (!target.IsFloating)
        {
            return Present.InUse(target).AddRange(Present.KeepingClients(target));
        }

        var usable = Balancers.Remove(DrainedReplica);
        return Promises.ReturnsTo(target) is { } preferred && usable.Contains(preferred) ? [preferred] : usable;
    }

    public async Task StartAsync()
    {
        await PrepareMachinesAsync();
        await PrepareClientsAsync();
        _servers.Values.Concat(_floatingServers.Values).ToList().ForEach(server => server.Start());
        await (SetUp.Protection == Protection.Key ? Secrets.CreateKeyAsync() : Task.CompletedTask);
        foreach (var replica in Members)
        {
            await WriteFileAsync(replica, Present);
            cluster.StartReplica(replica);
        }

        if (SetUp.Protection == Protection.Key)
        {
            await Task.WhenAll(Members.Select(WaitForReadyAsync));
            await Secrets.IssueOperatorTokenAsync();
            await Secrets.IssueNodeTokenAsync();
        }

        foreach (var server in SetUp.Servers)
        {
            await StartServerAsync(server);
        }
    }

    /// <summary>Starts a server and its gale-node, unless they run.</summary>
    public async Task StartServerAsync(int server)
    {
        _servers[server].Start();
        if (SetUp.IsRegistered(server) && _agents.GetValueOrDefault(server) is not { IsRunning: true })
        {
            var (path, node) = (Path.Combine(cluster.Directory, $"node-{server}.toml"), Present.Nodes[server]);
            var binary = HasReleasedAgents ? Repository.ReleasedBinary("gale-node") : Repository.Binary("gale-node");
            await File.WriteAllTextAsync(path, Present.AgentKeys(node).Toml + await Secrets.InstallForAsync(node));
            _agents[server] = Start(SetUp.MachineOf(server), $"node-{server}", binary, "--config", path);
        }
    }

    /// <summary>Starts a process with the priority of the replicas, so that it passes their checks on a busy machine.</summary>
    public Daemon Start(NetworkNamespace machine, string log, params string[] command)
    {
        var daemon = Daemon.Start(machine, Path.Combine(cluster.Directory, $"{log}.log"), "nice", ["-n", "-10", .. command]);
        _running.Add(daemon);
        return daemon;
    }

    public string FileOf(int replica, Definitions definitions) =>
        SetUp.ReplicaKeys(replica, Members.Length, cluster.Directory)
            .With("load_balancer_quorum.join_only", Joining.Contains(replica) ? "true" : null).Toml
        + Secrets.OfReplica(replica) + definitions.Toml;

    public async Task WriteFileAsync(int replica, Definitions definitions)
    {
        await File.WriteAllTextAsync(PathOf(replica), FileOf(replica, definitions));
        Secrets.InstallKeys(replica);
    }

    public Task WriteFilesAsync() => Task.WhenAll(Members.Select(replica => WriteFileAsync(replica, Present)));

    public Task ReloadAllAsync() => Task.WhenAll(Members.Select(replica => GaleLbAsync(replica, "--reload")));

    public Task GaleLbAsync(int replica, string option) =>
        RunAsync(replica, cluster.Binary("gale-lb"), "--config", PathOf(replica), option);

    public Task GalectlAsync(int replica, params string[] arguments) =>
        RunAsync(replica, ["env", "GALECTL_TIMEOUT=1m", .. Secrets.GalectlVariables, cluster.Binary("galectl"), .. arguments]);

    public Task WaitForReadyAsync(int replica) => Eventually.HoldsAsync($"lb-{replica} is ready", async () =>
    {
        if (!cluster.Replica(replica).IsRunning)
        {
            throw new InvalidOperationException($"lb-{replica} has ended: {cluster.Replica(replica).Log.TrimEnd().Split('\n')[^1]}");
        }

        return replica == DrainedReplica ? await cluster.Api(replica).CatchUpAsync() > 0 : await cluster.Api(replica).IsReadyAsync();
    });

    /// <summary>Waits as an operator would before the next event. That excuses nothing.</summary>
    public async Task SettleAsync()
    {
        foreach (var replica in Members)
        {
            await WaitForReadyAsync(replica);
        }

        await cluster.WaitForLeaderAsync(Balancers);
        if (SetUp.HasSourceAddresses)
        {
            await cluster.WaitForSourcesAsync(Balancers.Remove(DrainedReplica));
        }

        if (SetUp.Failover == Failover.Bgp)
        {
            await WaitForRoutesAsync();
        }

        foreach (var service in Present.Services)
        {
            await WaitForNodesAsync(service);
        }

        await WaitForKernelsAsync();
    }

    public Task WaitForKernelsAsync() => Task.WhenAll(Balancers.Select(async replica =>
    {
        var index = await cluster.Api(replica).CatchUpAsync();
        await Eventually.HoldsAsync(
            $"the kernel of lb-{replica} has index {index}", async () => (await cluster.Api(replica).StatusAsync()).AppliedIndex >= index);
    }));

    public async Task<(bool IsHeld, bool IsChecking)> PendingAsync(DefinedService service)
    {
        var shown = await cluster.Api(1).GetAsync($"/api/v1/services/{service.Name}");
        return (shown.TryGetProperty("change_held", out var held) && held.GetBoolean(), shown.GetProperty("checking").GetBoolean());
    }

    public async ValueTask DisposeAsync()
    {
        _running.ForEach(running => running.Dispose());
        await Task.WhenAll(_servers.Values.Concat(_floatingServers.Values).Select(server => server.StopAsync()));
    }

    private string PathOf(int replica) => Path.Combine(cluster.Directory, $"lb-{replica}", "lb.toml");

    private async Task WaitForRoutesAsync()
    {
        var (router, paths) = (SetUp.ClientIn(SetUp.ClientNetworks[0]).Space, Balancers.Remove(DrainedReplica).Length);
        foreach (var address in Present.Services.Where(s => s.Entry == 0).Select(s => s.Address).DistinctBy(a => a.AddressFamily))
        {
            await Eventually.HoldsAsync(
                $"the router has {paths} paths to {address}", async () => await BgpSite.PathsAsync(address, router) == paths);
        }
    }

    private Task<TimeSpan> WaitForNodesAsync(DefinedService service)
    {
        var expected = Present.Serving(service).Select(server => Present.Nodes[server].Name).ToHashSet(StringComparer.Ordinal);
        return Eventually.HoldsAsync($"{service.Name} has no pending change, and the nodes {string.Join(", ", expected)}", async () =>
            await PendingAsync(service) == (false, false) && expected.SetEquals(
                (await cluster.Api(1).GetAsync($"/api/v1/services/{service.Name}/nodes")).GetProperty("nodes").EnumerateArray()
                .Where(node => node.GetProperty("state").GetString() is "active" or "starting" or "standby")
                .Select(node => node.GetProperty("id").GetString()!)));
    }

    private async Task PrepareMachinesAsync()
    {
        // Where the kernel has the last setting, TCP goes on soon after a long outage, and the step ends sooner.
        await Task.WhenAll(Cluster.AllReplicas.Select(Topology.Replica).Concat(SetUp.Servers.Select(Topology.Node))
            .Concat(SetUp.ClientNetworks.Select(network => SetUp.ClientIn(network).Space)).Select(machine => Command.SucceedAsync(
                "nsenter", $"--net={machine.Path}", "sysctl", "-qew", "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2",
                "net.ipv4.tcp_retries2=200", "net.ipv4.tcp_rto_max_ms=2000")));
        foreach (var server in SetUp.Servers.Where(server => !SetUp.IsRegistered(server) && !SetUp.IsOnReplica(server)))
        {
            foreach (var service in Present.Catalog.Where(service => service.IsDirect).DistinctBy(service => service.Address))
            {
                await BgpSite.IpAsync(Topology.Node(server), $"address add {service.Address}/32 dev lo");
                if (service.Keys["forwarding"] == "l3")
                {
                    var tunnel = Start(
                        Topology.Node(server), $"tunnel-{server}", Repository.Script("topology/decapsulate.py"), $"{service.Address}");
                    await Eventually.HoldsAsync($"server {server} decapsulates", () => Task.FromResult(tunnel.Log.Contains("ready")));
                }
            }
        }
    }

    private async Task PrepareClientsAsync()
    {
        await BgpSite.IpAsync(Topology.Client, "route delete 10.98.9.0/24");
        await BgpSite.IpAsync(Topology.Client, "route delete fd98:9::/64");
        var all = Present.Catalog.AddRange(Present.Floating);
        foreach (var services in all.Where(service => !service.IsOnOwnAddress).GroupBy(service => service.ClientNetwork))
        {
            var (client, link, host) = SetUp.ClientIn(services.Key);
            await client.SetAsync("net.ipv4.ip_local_port_range", $"{Clients.PortsEnd} {IPEndPoint.MaxPort}");
            if (SetUp.Failover == Failover.Bgp)
            {
                _running.Add(await RoutingDaemons.StartAsync(
                    cluster.Directory, "interval 250 ms; multiplier 4;", new(client, services.Key, host, HasLastResort: false)));
            }
            else if (SetUp.Failover == Failover.Arp && !SetUp.KeepsAddresses)
            {
                string[] addresses = [.. services.Select(service => $"{service.Address}").Distinct()];
                _probes.Add(Start(client, $"probe-{link}", [Repository.Script("probes/address_probe.py"), link, .. addresses]));
            }

            foreach (var service in services.Where(service => service.Entry != 0))
            {
                var entry = Topology.Address(services.Key, service.Entry, service.Address.AddressFamily);
                await BgpSite.IpAsync(client, $"route replace {service.Address} via {entry}");
            }
        }
    }
}
