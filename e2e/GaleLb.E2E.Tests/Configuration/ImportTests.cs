using System.Net;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Configuration;

/// <summary>A configuration of keepalived becomes a running cluster.</summary>
public sealed class ImportTests : IAsyncLifetime
{
    /// <summary>This virtual server has a persistence_timeout, so a client stays with one node.</summary>
    private const int PersistentPort = 443;

    /// <summary>The virtual servers in e2e/data/keepalived.conf, each with its real servers.</summary>
    private static readonly (IPEndPoint Virtual, IPEndPoint[] Real)[] Servers =
    [
        (IPEndPoint.Parse("10.98.1.50:80"), [IPEndPoint.Parse("10.98.2.11:8080"), IPEndPoint.Parse("10.98.2.12:8080")]),
        (IPEndPoint.Parse("10.98.1.50:443"), [IPEndPoint.Parse("10.98.2.12:8443"), IPEndPoint.Parse("10.98.2.13:8443")]),
        (IPEndPoint.Parse("10.98.1.51:8000"), [IPEndPoint.Parse("10.98.2.11:8000"), IPEndPoint.Parse("10.98.2.13:8000")]),
    ];

    private readonly List<Daemon> _processes = [];
    private Topology? _topology;
    private string _directory = "";

    public async Task InitializeAsync()
    {
        if (RootFactAttribute.CanRun)
        {
            _topology = await Topology.UpAsync();
            _directory = Repository.Scratch(Path.Combine(Lane.Directory, nameof(ImportTests)));
        }
    }

    public async Task DisposeAsync()
    {
        _processes.ForEach(process => process.Dispose());
        if (_topology is not null)
        {
            await _topology.DisposeAsync();
        }
    }

    [RootFact]
    public async Task Keepalived_WithThreeVirtualServers_IsServedByTheSameNodes()
    {
        foreach (var (at, n) in Servers.SelectMany(server => server.Real).Select((at, n) => (at, n)))
        {
            var node = NodeOf(at);
            Start(
                Topology.Node(node), $"http-{n}", Repository.Script("servers/http_node.py"), $"node-{node}", $"{at.Address}", $"{at.Port}");
        }

        var configuration = await ImportAsync();
        foreach (var replica in Cluster.AllReplicas)
        {
            await Topology.Replica(replica).SetAsync("net.ipv4.conf.all.arp_announce", "2");
            var file = await WriteAsync($"lb-{replica}.toml", configuration
                .WithKeys("[data_plane]", $"pin_path = \"{Topology.Pins}\"")
                .WithKeys(ConfigurationText.Quorum, $"data_directory = \"{_directory}/data-{replica}\""));
            Start(Topology.Replica(replica), $"lb-{replica}", Repository.Binary("gale-lb"), "--config", file);
        }

        await Task.WhenAll(Servers.Select(server => Eventually.HoldsAsync($"the real servers of {server.Virtual} answer", async () =>
        {
            var client = new ServiceClient((to, cancellation) => Topology.Client.ConnectAsync(to, cancellation), TimeSpan.FromSeconds(3));
            var nodes = (await Task.WhenAll(Enumerable.Range(0, 40).Select(_ => client.GetAsync(server.Virtual))))
                .Select(answer => answer.Node).ToHashSet();
            return nodes.IsSubsetOf(server.Real.Select(at => $"node-{NodeOf(at)}"))
                && nodes.Count == (server.Virtual.Port == PersistentPort ? 1 : server.Real.Length);
        })));
    }

    private static int NodeOf(IPEndPoint at) => at.Address.GetAddressBytes()[3] - 10;

    /// <summary>Converts the file from a pipe, and names the private interface and the replicas, as its first line asks.</summary>
    private static async Task<string> ImportAsync()
    {
        var printed = await Command.RunAsync(
            "sh", "-c", "cat \"$1\" | \"$0\" import --strict -", Repository.Binary("galectl"), Repository.Script("data/keepalived.conf"));
        printed.ExitCode.Should().Be(0);
        return printed.Output.Replace("net_interface_private = \"pub\"", "net_interface_private = \"priv\"", StringComparison.Ordinal)
            .Replace("192.0.2.", "10.98.2.", StringComparison.Ordinal);
    }

    private void Start(NetworkNamespace space, string log, string file, params IEnumerable<string> arguments) =>
        _processes.Add(Daemon.Start(space, Path.Combine(_directory, log + ".log"), file, arguments));

    private async Task<string> WriteAsync(string name, string content)
    {
        var path = Path.Combine(_directory, name);
        await File.WriteAllTextAsync(path, content);
        return path;
    }
}
