using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Failover;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Consensus;

/// <summary>Two balancers that copy their connections to each other, and a witness.</summary>
public sealed class WitnessFixture : FailoverFixture
{
    protected override string[] Settings => [.. base.Settings, "GALE_MOVING_SOURCES=true", $"GALE_WITNESS={WitnessTests.Witness}"];
}

/// <summary>A cluster of two balancers survives the loss of any of its three machines, because the third one votes.</summary>
public sealed class WitnessTests(WitnessFixture fixture) : ClusterTests(fixture), IClassFixture<WitnessFixture>
{
    public const int Witness = 3;
    private const int Held = 60;
    private static readonly ImmutableArray<int> Balancers = Cluster.AllReplicas.Remove(Witness);

    [RootFact]
    public Task EachMachine_DisappearsInTurn_OpenConnectionsContinue() => ObserveAsync(async () =>
    {
        for (var round = 0; round < Campaign.Setting("GALE_E2E_FAULT_ROUNDS", 1); round++)
        {
            foreach (var machine in Cluster.AllReplicas)
            {
                await WaitForBalancersAsync();
                await using var held = new HeldConnections(TimeSpan.FromMilliseconds(200));
                var copied = await held.OpenCopiedAsync(Held, MovingAddresses.Services, Cluster, Balancers);
                await using var handshakes = new Handshakes(MovingAddresses.Services);

                await Topology.PlugMachineAsync(machine, plugged: false);
                try
                {
                    var others = Cluster.AllReplicas.Remove(machine);
                    await Cluster.Api(others[0]).CatchUpAsync();
                    await Cluster.WaitForTakeoverAsync(machine);
                    await held.EachAnswersAsync();
                    await handshakes.ShouldBeAcceptedAsync();
                }
                finally
                {
                    await Topology.PlugMachineAsync(machine, plugged: true);
                }

                await held.ShouldContinueAsync(copied);
            }
        }
    });

    [RootFact]
    public Task Balancer_IsTheOnlyOneLeft_TakesANewAddress() => ObserveAsync(async () =>
    {
        await WaitForBalancersAsync();
        var address = Topology.Address(1, 60, AddressFamily.InterNetwork);
        await Cluster.Replica(1).TerminateAsync();
        // After this time, the other balancer has noticed that nobody sends it flows.
        await Task.Delay(TimeSpan.FromSeconds(4));

        await Cluster.Api(2).WriteAsync(
            HttpMethod.Post, "/api/v1/services",
            new { name = "late", port = 81, addresses = new[] { $"{address}" }, nodes = new[] { "*" } });
        try
        {
            await Eventually.HoldsAsync("lb-2 has it", async () => (await Cluster.Api(2).HoldersAsync()).GetValueOrDefault(address) == 2);
        }
        finally
        {
            await Cluster.Api(2).WriteAsync(HttpMethod.Delete, "/api/v1/services/late");
        }
    });

    [RootFact]
    public Task Witness_Running_NeitherLeadsNorHoldsAddresses() => ObserveAsync(async () =>
    {
        var status = "";
        await Eventually.HoldsAsync("the witness follows", async () =>
        {
            status = (await ControlAsync(Witness, "status")).Output;
            return status.Contains("role          witness, follower", StringComparison.Ordinal);
        });
        status.Should().Contain("a witness only votes").And.NotContain("warning       xdp_mode");
        (await ControlAsync(1, "cluster")).Output.Should().MatchRegex($@"{Topology.PrivateAddress(Witness)}:9090 +(voter|leader), witness");
        await WaitForBalancersAsync();
        (await Cluster.Api(1).HoldersAsync()).Values.Should().NotContain(Witness);
        (await ControlAsync(1, "addresses", "move", $"{MovingAddresses.All[0]}", $"{Topology.PrivateAddress(Witness)}")).ToString()
            .Should().Contain("is a witness");
    });

    /// <summary>A web server is where people have room for a witness.</summary>
    [RootFact]
    public Task Node_OnTheWitnessMachine_TakesRequestsAlsoWithoutTheWitness() => ObserveAsync(async () =>
    {
        var address = Topology.PrivateAddress(Witness);
        var configuration = Path.Combine(Cluster.Directory, "shared.toml");
        await File.WriteAllTextAsync(configuration, (await Cluster.NodeConfigAsync(1))
            .Replace("node-1", "shared", StringComparison.Ordinal)
            .Replace($"{Topology.NodeAddress(1)}", $"{address}", StringComparison.Ordinal));
        using var service = Daemon.Start(
            Topology.Replica(Witness), Path.Combine(Cluster.Directory, "shared-http.log"), Repository.Script("servers/http_node.py"),
            "shared", $"{address}", $"{Topology.ClientsPort}");
        await Cluster.WaitForServerAsync(1, new IPEndPoint(address, Topology.ClientsPort));
        using var node = Daemon.Start(
            Topology.Replica(Witness), Path.Combine(Cluster.Directory, "shared.log"), Repository.Binary("gale-node"), "--config",
            configuration);
        await Cluster.WaitForRoutableAsync(Cluster.Shape.Nodes.Length + 1, Cluster.AllReplicas);
        await SharedNodeAnswersAsync();

        var before = await Cluster.Api(1).CatchUpAsync();
        Cluster.Replica(Witness).Kill();
        // It does not know who was a witness.
        Cluster.Replica(1).Kill();
        Cluster.StartReplica(1);
        await Eventually.HoldsAsync("the balancer is back", () => Cluster.Api(1).IsReadyAsync());
        await Cluster.WaitForHeartbeatsAsync(Balancers);
        // If the balancer rejected its heartbeats, the node would go down in this time.
        await Task.Delay(Timeouts.GenerousChecks);

        await SharedNodeAnswersAsync();
        await Cluster.ShouldHaveLostNoNodeAsync(before, asked: 1);
        (await node.TerminateAsync()).Should().Be(0);
    });

    private static Task<TimeSpan> SharedNodeAnswersAsync() => Eventually.HoldsAsync("the node on the witness's machine answers", async () =>
        (await ClientRequests.ManyAsync(MovingAddresses.Services[0], 16)).Any(answer => answer.Node == "shared"));

    private static Task<CommandResult> ControlAsync(int replica, params string[] arguments) =>
        Command.InAsync(Topology.Replica(replica), Repository.Binary("galectl"), arguments);

    /// <summary>
    /// A witness that was elected hands leadership over after some seconds, and another failure at that moment would take longer.
    /// </summary>
    private async Task WaitForBalancersAsync()
    {
        await Cluster.MendAsync();
        await Cluster.WaitForLeaderAsync(Balancers);
        await Cluster.WaitForSourcesAsync(Balancers);
        await MovingAddresses.WaitForAnswersAsync();
    }
}
