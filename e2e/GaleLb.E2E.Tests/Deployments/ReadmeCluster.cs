using System.Text.Json.Nodes;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Deployments;

/// <summary>
/// The README's cluster, with its files, its key and the default timeouts. Configurations, logs and the output of galectl stay in
/// .build/e2e/deployments.
/// </summary>
public sealed class ReadmeCluster(string name, ClusterVariant variant) : IAsyncDisposable
{
    public static readonly IReadOnlyList<int> Replicas = [1, 2, 3];

    private readonly string _directory = Repository.Scratch(Path.Combine("deployments", name));
    private readonly List<Daemon> _replicas = [];
    private readonly List<NodeMachine> _machines = [];

    public ReplicaApi Api { get; } = new(1);

    public ReadmeClients Clients { get; } = new(variant.Protocol, variant.Services);

    /// <summary>Starts the replicas, and the nodes web-1 at 10.0.0.11 and so on. Returns when all are routable.</summary>
    public async Task<NodeMachine[]> StartAsync(int nodes)
    {
        await PlugAsync();
        await PlugAsync("client", variant.Address(100));
        await Command.SucceedAsync(Repository.Binary("galectl"), "key", "create", Path.Combine(_directory, "cluster.key"));
        foreach (var replica in Replicas)
        {
            await StartReplicaAsync(replica);
        }

        foreach (var replica in Replicas)
        {
            using var api = new ReplicaApi(replica);
            await Eventually.HoldsAsync($"lb-{replica} is ready", api.IsReadyAsync);
        }

        await CreateTokenAsync();
        for (var number = 1; number <= nodes; number++)
        {
            await BootAsync($"web-{number}", 10 + number);
        }

        return [.. _machines];
    }

    /// <summary>Adds a machine at 10.0.0.<paramref name="number"/>, and waits until it is routable.</summary>
    /// <param name="keys">More lines of its node.toml.</param>
    public async Task<NodeMachine> BootAsync(string node, int number, params string[] keys)
    {
        await PlugAsync(node, variant.Address(number));
        var machine = new NodeMachine(node, variant.Address(number), variant.Protocol, _directory);
        _machines.Add(machine);
        var file = variant.ChangeNodeFile(ReadmeFile("node.toml"));
        await File.WriteAllLinesAsync(machine.Config, [$"node.name = \"{node}\"", .. keys, file]);
        await machine.StartServerAsync();
        await machine.StartAgentAsync();
        await WaitForAsync("routable", machine);
        return machine;
    }

    public async Task<List<NodeStatus>> NodesAsync() =>
    [
        .. JsonNode.Parse(await Api.GetTextAsync("/api/v1/nodes"))!["nodes"]!.AsArray().Select(node => new NodeStatus(
            (string)node!["id"]!, (string)node["state"]!, (bool)node["suspect"]!, (int)node["fails"]!, (long)node["index"]!)),
    ];

    public async Task<NodeStatus> StatusAsync(NodeMachine machine) => (await NodesAsync()).Single(node => node.Name == machine.Name);

    /// <summary>Waits until the nodes have a state in the kernels of all replicas, and are no suspects.</summary>
    public async Task WaitForAsync(string state, params NodeMachine[] machines)
    {
        string[] names = [.. machines.Select(machine => machine.Name)];
        await Eventually.HoldsAsync($"{string.Join(", ", names)}: {state}", async () =>
        {
            var nodes = await NodesAsync();
            var reached = nodes.Where(node => node.State == state && !node.IsSuspect).Select(node => node.Name);
            return names.Except(reached).Any() ? throw new IOException(string.Join("; ", nodes)) : true;
        });
        // This request changes nothing, but follows the state in the log.
        await GalectlAsync($"node weight {names[0]} default --wait 1m");
    }

    public Task WaitForHealthAsync() => Eventually.HoldsAsync("galectl health finds nothing", async () =>
        await TryGalectlAsync("health") is { ExitCode: not 0 } result ? throw new IOException($"{result}") : true);

    public async Task GalectlAsync(string command)
    {
        var result = await TryGalectlAsync(command);
        result.ExitCode.Should().Be(0, "galectl {0}: {1}", command, result);
    }

    public async Task<CommandResult> TryGalectlAsync(string command)
    {
        var result = await Command.InAsync(Topology.Replica(1), "env", [.. DeploymentScript.Variables, "galectl", .. command.Split(' ')]);
        await File.AppendAllTextAsync(Path.Combine(_directory, "galectl.log"), $"{DateTime.UtcNow:O} galectl {command}: {result}\n");
        return result;
    }

    public async ValueTask DisposeAsync()
    {
        await TryGalectlAsync("events");
        Api.Dispose();
        _machines.ForEach(machine => machine.Dispose());
        _replicas.ForEach(replica => replica.Dispose());
        await Command.SucceedAsync(Repository.Script("topology.sh"), "-p", Topology.Prefix, "down");
    }

    private static Task<string> PlugAsync(params string[] machine) =>
        Command.SucceedAsync(Repository.Script("topology/flat-network.sh"), [Topology.Prefix, .. machine]);

    private static string ReadmeFile(string file) => File.ReadAllText(Path.Combine(Repository.Root, "README.md")).Split("```")
        .Single(block => block.StartsWith($"toml\n# {file}, on each", StringComparison.Ordinal))["toml\n".Length..];

    private async Task StartReplicaAsync(int replica)
    {
        await PlugAsync($"lb-{replica}", variant.Address(replica));
        var path = Path.Combine(_directory, $"lb-{replica}");
        string[] lines =
        [
            $"data_plane.pin_path = \"{Topology.Pins}\"",
            variant.ChangeReplicaFile(ReadmeFile("lb.toml")),
            $"data_directory = \"{Repository.Scratch(Path.Combine(Lane.Directory, $"readme-{replica}"))}\"",
        ];
        await File.WriteAllLinesAsync($"{path}.toml", lines);
        _replicas.Add(Daemon.Start(
            Topology.Replica(replica), $"{path}.log", "env", "-C", _directory, Repository.Binary("gale-lb"), "--config", $"{path}.toml"));
    }

    private Task<TimeSpan> CreateTokenAsync() => Eventually.HoldsAsync("the nodes have a token", async () =>
    {
        var result = await TryGalectlAsync("tokens create web node");
        var path = Path.Combine(_directory, "node.token");
        await File.WriteAllTextAsync(path, result.Output);
        await Command.SucceedAsync("chmod", "600", path);
        return result.ExitCode == 0 ? true : throw new IOException($"{result}");
    });
}

/// <param name="Index">The log index of the node's last change.</param>
public sealed record NodeStatus(string Name, string State, bool IsSuspect, int Fails, long Index);
