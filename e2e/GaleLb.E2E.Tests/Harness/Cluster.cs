using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>Three replicas and their nodes as real processes, each in its own namespace.</summary>
public sealed class Cluster : IAsyncDisposable
{
    /// <summary>The name of the only service in [public_interface].</summary>
    public const string Service = "default";

    private readonly Topology _topology;
    private readonly Dictionary<int, Daemon> _replicas = [];
    private readonly Dictionary<int, Daemon> _nodes = [];
    private readonly Dictionary<int, Daemon> _services = [];
    private readonly Dictionary<int, Daemon> _datagramServices = [];
    private readonly Dictionary<int, ReplicaDisk> _disks = [];
    private readonly HashSet<int> _starting = [];
    private readonly List<SwitchCapture?> _captures = [];
    private Credentials? _credentials;
    private ClusterKey? _key;
    private readonly Dictionary<int, ReplicaApi> _apis = AllReplicas.ToDictionary(replica => replica, replica => new ReplicaApi(replica));

    private Cluster(Topology topology, ClusterShape shape, string directory)
    {
        _topology = topology;
        Shape = shape;
        Directory = directory;
        Binary = shape.StartsReleased ? Repository.ReleasedBinary : Repository.Binary;
    }

    public static ImmutableArray<int> AllReplicas => [.. Enumerable.Range(1, Topology.Replicas)];

    /// <summary>The directory with configurations, data directories and logs, with one subdirectory per process.</summary>
    public string Directory { get; }

    public ClusterShape Shape { get; }

    /// <summary>Returns the path of the executable for replicas and nodes, by its name.</summary>
    public Func<string, string> Binary { get; set; }

    /// <summary>Returns the last part of a node's configuration, in a cluster without a key or <see cref="Credentials"/>.</summary>
    public Func<int, string> NodeSecurity { get; set; } = _ => "";

    /// <summary>Creates the namespaces, three replicas and the nodes of the shape, and waits until all nodes are routable.</summary>
    /// <param name="name">The name of the directory.</param>
    /// <param name="settings">Environment variables for topology.sh, for example GALE_BLACK_LIST_AFTER_FAILS=2.</param>
    public static Task<Cluster> StartAsync(string name, ClusterShape shape, params string[] settings) =>
        CreateAsync(name, shape, settings, cluster => cluster.MendAsync());

    /// <summary>Creates the namespaces and files, and starts no replica or node.</summary>
    public static Task<Cluster> CreateAsync(string name, ClusterShape shape) => CreateAsync(name, shape, [], _ => Task.CompletedTask);

    private static async Task<Cluster> CreateAsync(string name, ClusterShape shape, string[] settings, Func<Cluster, Task> start)
    {
        var topology = await Topology.UpAsync(shape.IsWide, offloads: shape.XdpMode == "tc");
        await ReplicaDisk.ReleaseBelowAsync(Lane.Directory);
        var cluster = new Cluster(topology, shape, Repository.Scratch(Path.Combine(Lane.Directory, name)));
        try
        {
            if (shape.HasCaptures)
            {
                cluster._captures.Add(SwitchCapture.Begin(Topology.PublicSwitch, cluster.PathOf("switch-pub")));
                cluster._captures.Add(SwitchCapture.Begin(Topology.PrivateSwitch, cluster.PathOf("switch-priv")));
            }

            if (shape.HasKey)
            {
                cluster._key = await ClusterKey.CreateAsync(cluster.Directory);
                settings = [cluster._key.Setting, .. settings];
            }

            if (shape.IsSecured)
            {
                cluster._credentials = await Credentials.CreateAsync(cluster.PathOf("pki"), shape.Nodes);
            }

            foreach (var replica in AllReplicas)
            {
                if (shape.IsSecured)
                {
                    cluster.Api(replica).Authorize(Credentials.WriteToken);
                }

                if (shape.DiskMegabytes > 0)
                {
                    cluster._disks[replica] = await ReplicaDisk.MountAsync(cluster.PathOf($"lb-{replica}/data"), shape.DiskMegabytes);
                }

                await cluster.WriteAsync($"lb-{replica}/lb.toml",
                    await Topology.ReplicaConfigAsync(replica, cluster.Directory, [.. shape.Settings, .. settings])
                        + cluster._credentials?.OfReplica(replica) + shape.StaticNodes);
            }

            await shape.Prepare(cluster);
            await start(cluster);
            return cluster;
        }
        catch (Exception error)
        {
            await FailureBundle.WriteAsync(cluster, $"{name}-{Lane.Number}-start", error);
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>The certificates and tokens of a secured cluster.</summary>
    public Credentials Credentials =>
        _credentials ?? throw new InvalidOperationException("This cluster has neither certificates nor tokens.");

    public ClusterKey Key => _key ?? throw new InvalidOperationException("This cluster has no key.");

    public ReplicaApi Api(int replica) => _apis[replica];

    public Daemon Replica(int replica) => _replicas[replica];

    /// <summary>The file system of a replica's data directory, if the shape has separate ones.</summary>
    public ReplicaDisk Disk(int replica) => _disks[replica];

    public Daemon Node(int node) => _nodes[node];

    /// <summary>The process that answers requests on a node.</summary>
    public Daemon NodeService(int node) => _services[node];

    /// <summary>Restarts replicas and nodes that a test has stopped, and waits until the cluster has recovered.</summary>
    public async Task MendAsync()
    {
        StartReplicas();
        foreach (var node in Shape.Nodes)
        {
            StartServices(node);
        }

        await WaitForReadyAsync();
        foreach (var node in Shape.Nodes)
        {
            await StartNodeAsync(node);
        }

        await Task.WhenAll(AllReplicas.Select(replica => Api(replica).CatchUpAsync()));
        await WaitForRoutableAsync(Shape.Nodes.Length, AllReplicas);
    }

    /// <summary>Stops the nodes that a test has started beside those of the shape, and waits until they have left.</summary>
    public async Task StopFurtherNodesAsync()
    {
        foreach (var node in _nodes.Keys.Except(Shape.Nodes))
        {
            await _nodes[node].TerminateAsync();
            KillNode(node);
            await Eventually.HoldsAsync($"node-{node} has left", async () => (await Api(1).NodeAsync($"node-{node}"))?.State != "routable");
        }
    }

    public void StartReplicas()
    {
        foreach (var replica in AllReplicas)
        {
            StartReplica(replica);
        }
    }

    public Task WaitForReadyAsync() => Eventually.HoldsAsync("every replica is ready", async () =>
    {
        ThrowIfAnyEnded();
        return (await Task.WhenAll(AllReplicas.Select(replica => Api(replica).IsReadyAsync()))).All(ready => ready);
    });

    public void StartReplica(int replica)
    {
        if (!_replicas.TryGetValue(replica, out var running) || !running.IsRunning)
        {
            running?.Dispose();
            var command = Shape.ReplicaCommand(replica, Binary("gale-lb"));
            _replicas[replica] = Daemon.Start(
                Topology.Replica(replica), PathOf($"lb-{replica}/log"), command[0],
                [.. command[1..], "--config", PathOf($"lb-{replica}/lb.toml")]);
        }
    }

    /// <summary>Starts the services of a node and then gale-node, if they are not running. Returns when the services listen.</summary>
    public async Task StartNodeAsync(int node)
    {
        StartServices(node);
        if (_starting.Remove(node))
        {
            await WaitForServerAsync(node, new IPEndPoint(Shape.NodeAddress(node), Topology.ClientsPort));
            await Eventually.HoldsAsync($"the UDP service of node-{node} listens", async () => Shape.DatagramAddresses(node).IsEmpty
                || (await Command.InAsync(Topology.Node(node), "ss", "-Hlun", "sport", "=", $"{Topology.ClientsPort}")).Output
                    .Count(character => character == '\n') == Shape.DatagramAddresses(node).Length);
        }

        if (!Shape.HasStaticNodes && (!_nodes.TryGetValue(node, out var running) || !running.IsRunning))
        {
            await RestartNodeAsync(node);
        }
    }

    /// <summary>Returns the file of gale-node, with what the replicas need to admit it.</summary>
    public async Task<string> NodeConfigAsync(int node) => _key is null
        ? await Topology.NodeConfigAsync(node, Shape.NodeSettings(node)) + (_credentials?.OfNode(node) ?? NodeSecurity(node))
        : await Topology.NodeConfigAsync(node, Shape.NodeSettings(node).Add(await _key.NodeSettingAsync()));

    /// <summary>Writes the file of gale-node and starts it. As with systemctl restart, a running one does not announce its end.</summary>
    /// <param name="launcher">The start of the command, such as env or nice.</param>
    public async Task RestartNodeAsync(int node, params string[] launcher)
    {
        await WriteAsync($"node-{node}/node.toml", await NodeConfigAsync(node));
        string[] command = [.. launcher, Binary("gale-node"), "--config", PathOf($"node-{node}/node.toml")];
        _nodes.GetValueOrDefault(node)?.Dispose();
        _nodes[node] = Daemon.Start(Topology.Node(node), PathOf($"node-{node}/log"), command[0], command[1..]);
    }

    /// <summary>Waits until a server on the machine of a node accepts connections.</summary>
    public static Task WaitForServerAsync(int node, IPEndPoint at) => Eventually.HoldsAsync($"{at} listens", async () =>
    {
        try
        {
            using var socket = await Topology.Node(node).ConnectAsync(at, CancellationToken.None);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    });

    /// <summary>Kills all processes of a node with SIGKILL.</summary>
    public void KillNode(int node)
    {
        _nodes[node].Kill();
        _services[node].Kill();
        if (_datagramServices.TryGetValue(node, out var datagrams))
        {
            datagrams.Kill();
        }
    }

    /// <summary>Waits until one of the given replicas leads, and returns it.</summary>
    public async Task<int> WaitForLeaderAsync(params IEnumerable<int> among)
    {
        var leader = 0;
        await Eventually.HoldsAsync("a replica leads", async () =>
        {
            foreach (var replica in among)
            {
                if ((await Api(replica).StatusAsync()).IsLeader)
                {
                    leader = replica;
                    return true;
                }
            }

            return false;
        });
        return leader;
    }

    /// <summary>
    /// Waits until a leader among the given replicas gets the heartbeats of every routable node through one of them. Returns that replica
    /// for each node.
    /// </summary>
    public async Task<Dictionary<string, int>> WaitForHeartbeatsAsync(params IReadOnlyList<int> among)
    {
        Dictionary<string, int> heard = [];
        await Eventually.HoldsAsync($"replicas {string.Join(", ", among)} hear every node", async () =>
        {
            heard = (await Api(await WaitForLeaderAsync(among)).GetAsync("/api/v1/nodes")).GetProperty("nodes").EnumerateArray()
                .Where(node => node.GetProperty("state").GetString() == "routable")
                .ToDictionary(
                    node => node.GetProperty("id").GetString()!,
                    node => among.FirstOrDefault(replica => node.GetProperty("replica").GetString() == BareReplicas.Address(replica)),
                    StringComparer.Ordinal);
            return !heard.ContainsValue(0);
        });
        return heard;
    }

    /// <summary>Asserts that no node has gone down after a log index.</summary>
    public async Task ShouldHaveLostNoNodeAsync(long after, int asked) =>
        string.Join("; ", (await Api(asked).EventsAsync(after)).Where(e => e.Kind is "node_down" or "node_suspect")).Should().BeEmpty();

    /// <summary>Returns the lines by which replicas have logged findings, also before a restart.</summary>
    public IEnumerable<string> LoggedFindings() =>
        _replicas.Values.SelectMany(replica => File.ReadLines(replica.LogPath))
            .Where(line => line.Contains("Finding ", StringComparison.Ordinal));

    /// <summary>Waits until the kernels of the given replicas have a table with this number of routable nodes.</summary>
    public Task<TimeSpan> WaitForRoutableAsync(int count, params IEnumerable<int> on) =>
        Eventually.HoldsAsync($"{count} nodes are routable on replicas {string.Join(", ", on)}", async () =>
            (await Task.WhenAll(on.Select(replica => Api(replica).StatusAsync())))
                .All(status => status.Routable == count && status.InKernel));

    /// <summary>Waits until the replicas have the same table at the same index, and returns its digest.</summary>
    public async Task<string> WaitForSameTableAsync(params IEnumerable<int> on)
    {
        var digest = "";
        await Eventually.HoldsAsync("the replicas show the same table at the same index", async () =>
        {
            var tables = (await Task.WhenAll(on.Select(replica => Api(replica).StatusAsync())))
                .Select(status => (status.AppliedIndex, status.TableDigest)).Distinct().ToList();
            digest = tables[0].TableDigest;
            return tables.Count == 1;
        });
        return digest;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var disk in _disks.Values)
        {
            // A process that waits for a stalled disk cannot be stopped.
            await disk.ResumeAsync();
        }

        foreach (var daemon in _nodes.Values.Concat(_services.Values).Concat(_datagramServices.Values).Concat(_replicas.Values))
        {
            daemon.Dispose();
        }

        foreach (var api in _apis.Values)
        {
            api.Dispose();
        }

        foreach (var disk in _disks.Values)
        {
            await disk.DisposeAsync();
        }

        _captures.ForEach(capture => capture?.Dispose());
        await _topology.DisposeAsync();
    }

    private void StartServices(int node)
    {
        if (!_services.TryGetValue(node, out var service) || !service.IsRunning)
        {
            service?.Dispose();
            _starting.Add(node);
            _services[node] = Daemon.Start(
                Topology.Node(node), PathOf($"node-{node}/http.log"), Repository.Script("servers/http_node.py"),
                $"node-{node}", $"{Shape.ListenAddress(node)}", $"{Topology.ClientsPort}");
        }

        if (!Shape.DatagramAddresses(node).IsEmpty && (!_datagramServices.TryGetValue(node, out var datagrams) || !datagrams.IsRunning))
        {
            datagrams?.Dispose();
            _starting.Add(node);
            _datagramServices[node] = Daemon.Start(
                Topology.Node(node), PathOf($"node-{node}/udp.log"), Repository.Script("servers/udp_node.py"),
                [$"node-{node}", $"{Topology.ClientsPort}", .. Shape.DatagramAddresses(node).Select(address => $"{address}")]);
        }
    }

    private void ThrowIfAnyEnded()
    {
        foreach (var (replica, daemon) in _replicas.Where(replica => !replica.Value.IsRunning))
        {
            throw new InvalidOperationException($"lb-{replica} ended instead of becoming ready:\n{daemon.Log}");
        }
    }

    private string PathOf(string name) => Path.Combine(Directory, name);

    private async Task WriteAsync(string name, string content)
    {
        System.IO.Directory.CreateDirectory(Path.GetDirectoryName(PathOf(name))!);
        await File.WriteAllTextAsync(PathOf(name), content);
    }
}
