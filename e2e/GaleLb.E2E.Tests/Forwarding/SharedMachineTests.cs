using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Failover;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Forwarding;

/// <summary>The replicas' machines become nodes and clients while the cluster serves.</summary>
public sealed class SharedMachineTests(ConnectionFailoverFixture fixture) : ClusterTests(fixture), IClassFixture<ConnectionFailoverFixture>
{
    private const int ServerPort = 8090;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly IPAddress[] Addresses = [MovingAddresses.All[0], MovingAddresses.All[3]];

    [RootFact]
    public Task Nodes_DefinedOnTheReplicasMachines_KeepConnectionsThroughEveryFailover() => ObserveAsync(async () =>
    {
        await Cluster.WaitForSourcesAsync(Cluster.AllReplicas);
        await MoveAsync(to: 1);
        await MovingAddresses.WaitForAnswersAsync();
        await using var earlier = new HeldConnections(Pause);
        var earlierNames = await earlier.OpenCopiedAsync(12, MovingAddresses.Services, Cluster, Cluster.AllReplicas);
        using var two = Serve(2, AddressFamily.InterNetwork);
        using var twoSix = Serve(2, AddressFamily.InterNetworkV6);
        using var three = Serve(3, AddressFamily.InterNetwork);
        using var threeSix = Serve(3, AddressFamily.InterNetworkV6);
        IPEndPoint[] services = [.. await DefineAsync(2), .. await DefineAsync(3)];
        await Cluster.WaitForRoutableAsync(Cluster.Shape.Nodes.Length + services.Length, Cluster.AllReplicas);
        await using var outside = new HeldConnections(Pause);
        await using var beside = new HeldConnections(Pause) { From = Topology.Replica(2) };

        // Half of the connections have the source address of the machine that is lost, and half that of their client's machine.
        await outside.OpenCopiedAsync(4, services, Cluster, Cluster.AllReplicas);
        await beside.OpenCopiedAsync(4, services, Cluster, Cluster.AllReplicas);
        await MoveAsync(to: 2);
        var outsideNames = await outside.OpenCopiedAsync(8, services, Cluster, Cluster.AllReplicas);
        var besideNames = await beside.OpenCopiedAsync(8, services, Cluster, Cluster.AllReplicas);
        Task AllAnswerAsync() => Task.WhenAll(earlier.EachAnswersAsync(), outside.EachAnswersAsync(), beside.EachAnswersAsync());

        Cluster.Replica(2).Kill();
        await Cluster.WaitForTakeoverAsync(from: 2);
        await AllAnswerAsync();
        Cluster.StartReplica(2);
        await Cluster.WaitForSourcesAsync(Cluster.AllReplicas);
        await MoveAsync(to: 1);
        await AllAnswerAsync();
        await Topology.PlugMachineAsync(1, plugged: false);
        await Cluster.WaitForTakeoverAsync(from: 1);
        await AllAnswerAsync();

        await earlier.ShouldContinueAsync(earlierNames);
        await outside.ShouldContinueAsync(outsideNames);
        await beside.ShouldContinueAsync(besideNames);
        (await beside.StopAsync()).Select(connection => connection.Node).Should().Contain(["lb-2", "lb-3"]);
    });

    /// <summary>Defines a service whose only nodes are on the machine of a replica.</summary>
    private static async Task<IEnumerable<IPEndPoint>> DefineAsync(int replica)
    {
        var (name, port) = ($"on-lb-{replica}", ServerPort + replica);
        await ControlAsync(
            "services", "add", name, "--address", $"{Addresses[0]}", "--address", $"{Addresses[1]}", "--port", $"{port}",
            "--target-port", $"{ServerPort}", "--node", $"{name}-4", "--node", $"{name}-6");
        foreach (var (version, family) in new[] { (4, AddressFamily.InterNetwork), (6, AddressFamily.InterNetworkV6) })
        {
            await ControlAsync("node", "add", $"{name}-{version}", $"{Topology.Address(2, replica, family)}", "--service", name);
        }

        return Addresses.Select(address => new IPEndPoint(address, port));
    }

    private static Task<string> ControlAsync(params string[] arguments) =>
        Command.SucceedAsync("nsenter", [$"--net={Topology.Replica(1).Path}", Repository.Binary("galectl"), .. arguments]);

    private Task MoveAsync(int to) => Task.WhenAll(Addresses.Select(address => Cluster.MoveAsync(address, to)));

    private Daemon Serve(int replica, AddressFamily family) => Daemon.Start(
        Topology.Replica(replica), Path.Combine(Cluster.Directory, $"lb-{replica}", $"http-{family}.log"),
        Repository.Script("servers/http_node.py"), $"lb-{replica}", $"{Topology.Address(2, replica, family)}", $"{ServerPort}");
}
