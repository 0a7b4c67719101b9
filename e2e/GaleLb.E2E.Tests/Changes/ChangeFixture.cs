using System.Net;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Changes;

/// <summary>Replicas whose addresses move, and machines with two servers each. The cluster begins without nodes.</summary>
public sealed class ChangeFixture : ClusterFixture
{
    /// <summary>Each step lists the connections of all replicas, which reads these tables whole.</summary>
    private const string SmallTables = "established_flows = 32768\nhalf_open_flows = 8192";

    private readonly List<Daemon> _daemons = [];

    protected override string[] Settings => ["GALE_MOVING_SOURCES=true"];

    protected override ClusterShape Shape => new(IsWide: true, []) { HasPriority = true, Prepare = PrepareAsync };

    public override async Task DisposeAsync()
    {
        _daemons.ForEach(daemon => daemon.Dispose());
        await base.DisposeAsync();
    }

    /// <summary>Replaces the services and nodes in the file of a replica, and returns its path.</summary>
    internal static async Task<string> WriteFileAsync(Cluster cluster, int replica, Definitions definitions)
    {
        var path = Path.Combine(cluster.Directory, $"lb-{replica}", "lb.toml");
        await File.WriteAllTextAsync(path, (await File.ReadAllTextAsync(path)).Split("\n[[services]]")[0] + definitions.Toml);
        return path;
    }

    internal async Task StartGaleNodeAsync()
    {
        var node = new DefinedNode(DefinedNode.Registered);
        var path = Path.Combine(Cluster.Directory, $"node-{node.Machine}", "node.toml");
        var replicas = (await Topology.NodeConfigAsync(node.Machine)).Split("[node]")[0];
        await File.WriteAllTextAsync(
            path, $"{replicas}[node]\nname = '{node.Name}'\nservice_port = {node.Port}\n[forwarding]\nmode = 'l3'\n");
        Start(Cluster, node.Machine, "log", Cluster.Binary("gale-node"), "--config", path);
    }

    private async Task PrepareAsync(Cluster cluster)
    {
        foreach (var replica in Cluster.AllReplicas)
        {
            var path = await WriteFileAsync(cluster, replica, Definitions.Initial with { Nodes = Definitions.Initial.Nodes.Clear() });
            await File.WriteAllTextAsync(path, (await File.ReadAllTextAsync(path))
                .Replace("[data_plane]", $"[data_plane]\n{SmallTables}", StringComparison.Ordinal)
                .Replace("[public_interface]", "[public_interface]\nfailover = \"arp\"", StringComparison.Ordinal));
            await Topology.Replica(replica).SetAsync("net.ipv4.conf.all.arp_announce", "2");
        }

        await Task.WhenAll(Definitions.Initial.Nodes.Values.Select(node => PrepareMachineAsync(cluster, node)));
    }

    private async Task PrepareMachineAsync(Cluster cluster, DefinedNode node)
    {
        foreach (var port in new[] { Topology.ClientsPort, Definitions.SecondPort })
        {
            Start(cluster, node.Machine, $"http-{port}.log", Repository.Script("http_node.py"), node.ServerAt(port), "0.0.0.0", $"{port}");
            await Cluster.WaitForServerAsync(node.Machine, new IPEndPoint(Topology.NodeAddress(node.Machine), port));
        }

        if (node.Machine == DefinedNode.Registered)
        {
            return;
        }

        var space = Topology.Node(node.Machine);
        await space.SetAsync("net.ipv4.conf.all.arp_ignore", "1");
        await space.SetAsync("net.ipv4.conf.all.arp_announce", "2");
        foreach (var kind in new[] { ServiceKind.L3, ServiceKind.L2 })
        {
            await Command.SucceedAsync("ip", "-n", space.Name, "address", "add", $"{DefinedService.AddressOf(kind)}/32", "dev", "lo");
        }

        var tunnel = Start(
            cluster, node.Machine, "tunnel.log", Repository.Script("decapsulate.py"), $"{DefinedService.AddressOf(ServiceKind.L3)}");
        await Eventually.HoldsAsync(
            $"{node.Name} decapsulates", () => Task.FromResult(tunnel.Log.Contains("ready", StringComparison.Ordinal)));
    }

    /// <summary>Starts a process with the priority of the replicas, so that it passes their checks on a busy machine.</summary>
    private Daemon Start(Cluster cluster, int machine, string log, params string[] command)
    {
        var daemon = Daemon.Start(
            Topology.Node(machine), Path.Combine(cluster.Directory, $"node-{machine}", log), "nice", ["-n", "-10", .. command]);
        lock (_daemons)
        {
            _daemons.Add(daemon);
        }

        return daemon;
    }
}
