using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Installation;

/// <summary>Makes a cluster with galectl init, join and apply. Replicas, the server and the client are in the private network.</summary>
[Trait("Category", "Long")]
public sealed class JoinTests : IAsyncLifetime
{
    private const int Spare = 4;
    private const string Services = """
        services = [{ name = "echo", addresses = ["10.98.2.150"], port = 7 }]
        nodes = [{ name = "echo-1", ip = "10.98.2.11", services = ["echo"] }]
        """;

    private static readonly IPEndPoint Service = IPEndPoint.Parse("10.98.2.150:7");

    private readonly Dictionary<int, PackagedMachine> _machines = [];
    private Topology? _topology;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var machine in _machines.Values)
        {
            machine.Dispose();
        }

        await (_topology?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    [RootFact]
    public async Task Cluster_MadeByCommands_SurvivesAPowerCutAndReplacesTheMachine()
    {
        await BootAsync();
        using var server = Topology.Node(1).Listen(new(Topology.NodeAddress(1), Service.Port));
        _ = EchoAsync(server);
        var (first, second, third) = (_machines[1], _machines[2], _machines[3]);

        (await first.TryAsync("galectl init --source-address 10.98.2.11")).Errors.Should().Contain("a machine on priv has 10.98.2.11");
        var printed = await first.RunAsync($"galectl init --address {Service.Address} --source-address 10.98.2.151 --failover-time 3s");
        var lines = printed.Split('\n').Where(line => line.StartsWith("galectl join ", StringComparison.Ordinal)).ToArray();
        await first.RunAsync("galectl apply -f -", Services);
        using var connection = await ConnectAsync();

        (await second.RunAsync($"{lines[0]} --source-address 10.98.2.152")).Should().Contain("waits for a third");
        (await third.TryAsync($"{lines[0]} --source-address 10.98.2.153")).Errors.Should().Contain("galectl invite");
        (await third.RunAsync($"{lines[1]} --source-address 10.98.2.153")).Should().Contain("has 3 replicas");
        (await third.TryAsync("galectl apply -f -", "services = []")).Errors.Should().Contain("--prune");
        await Eventually.HoldsAsync("the cluster has no risk", async () =>
        {
            var health = await second.TryAsync("galectl health");
            return health.ExitCode == 0 ? true : throw new IOException($"{health}");
        });
        await ShouldEchoAsync(connection);

        await Command.SucceedAsync("ip", "-n", Topology.PrivateSwitch.Name, "link", "set", "lb-1", "nomaster");
        await first.RunAsync("systemctl kill gale-lb");
        (await ConnectAsync()).Dispose();
        await ShouldEchoAsync(connection);

        var invitation = await second.RunAsync("galectl invite");
        (await _machines[Spare].RunAsync("galectl join 10.98.2.2 - --replace 10.98.2.1", invitation)).Should().Contain("has replaced");
        (await VotersAsync(second)).Keys.Should().BeEquivalentTo("10.98.2.2:9090", "10.98.2.3:9090", "10.98.2.14:9090");
        await ShouldEchoAsync(connection);

        var former = (await VotersAsync(second))["10.98.2.3:9090"];
        await third.RunAsync("systemctl stop gale-lb; gale-lb --config /etc/gale-lb/lb.toml --detach");
        await third.RunAsync("rm -r /var/lib/gale-lb; systemctl start gale-lb");
        await Eventually.HoldsAsync(
            "the replica that has lost its data is back in the same cluster",
            async () => (await VotersAsync(second)).GetValueOrDefault("10.98.2.3:9090", former) != former);
    }

    /// <summary>Returns their ids by their addresses.</summary>
    private static async Task<Dictionary<string, string>> VotersAsync(PackagedMachine asked) =>
        JsonDocument.Parse(await asked.RunAsync("galectl cluster -o json")).RootElement.GetProperty("members").EnumerateArray()
            .Where(member => member.GetProperty("role").GetString() is "voter" or "leader")
            .ToDictionary(member => member.GetProperty("address").GetString()!, member => member.GetProperty("id").GetString()!);

    private static async Task<Socket> ConnectAsync()
    {
        Socket? connection = null;
        await Eventually.HoldsAsync("a client is served", async () =>
        {
            using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(2));
            try
            {
                connection = await Topology.Node(2).ConnectAsync(Service, limit.Token);
            }
            catch (Exception error) when (error is SocketException or OperationCanceledException)
            {
                throw new IOException(error.Message, error);
            }

            return true;
        });
        await ShouldEchoAsync(connection!);
        return connection!;
    }

    private static async Task ShouldEchoAsync(Socket connection)
    {
        using var limit = new CancellationTokenSource(Eventually.Limit);
        await connection.SendAsync(new byte[1], limit.Token);
        (await connection.ReceiveAsync(new byte[1], limit.Token)).Should().Be(1);
    }

    /// <summary>Ends with an exception when the socket is closed.</summary>
    private static async Task EchoAsync(Socket server)
    {
        while (true)
        {
            _ = AnswerAsync(await server.AcceptAsync());
        }

        static async Task AnswerAsync(Socket accepted)
        {
            await using var stream = new NetworkStream(accepted, ownsSocket: true);
            await stream.CopyToAsync(stream);
        }
    }

    private async Task BootAsync()
    {
        var directory = Repository.Scratch(Path.Combine(Lane.Directory, "join"));
        _topology = await Topology.UpAsync();
        foreach (var number in Enumerable.Range(1, Spare))
        {
            var (space, port) = number == Spare ? (Topology.Node(Spare), $"node-{Spare}") : (Topology.Replica(number), $"lb-{number}");
            // A veth takes frames from XDP only if its peer has GRO.
            (await Command.InAsync(Topology.PrivateSwitch, "ethtool", "-K", port, "gro", "on", "tx", "off")).ExitCode.Should().Be(0);
            _machines[number] = await PackagedMachine.BootAsync(space, Path.Combine(directory, $"machine-{number}"));
        }
    }
}
