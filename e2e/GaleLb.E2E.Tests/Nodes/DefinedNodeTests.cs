using System.Net;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Nodes;

/// <summary>Checks a node that runs only its web server, beside three with gale-node. The replicas check it.</summary>
[Collection(nameof(ChangingDefinitionsFixture))]
public sealed class DefinedNodeTests(ChangingDefinitionsFixture fixture) : ClusterTests(fixture)
{
    private const int Defined = 4;
    private const string Path = "/api/v1/nodes/node-4";

    /// <summary>fall × interval of the check below, and some time until all kernels know.</summary>
    private static readonly TimeSpan Detection = TimeSpan.FromMilliseconds((4 * 500) + 500);

    private static readonly object Check = new { type = "http", interval = "500ms", timeout = "500ms", fall = 4 };

    [RootFact]
    public Task Node_WithoutGaleNode_ServesBesideTheOthersUntilItsServerEnds() => WithNodeAsync(async server =>
    {
        foreach (var replica in Cluster.AllReplicas)
        {
            var answers = await ClientRequests.ManyAsync(replica, 200);
            answers.Should().OnlyContain(answer => answer.Failure == null);
            answers.Select(answer => answer.Node).Distinct().Should().HaveCount(4);
        }

        await WaitForLastChecksAsync("active", "passed");

        server.Kill();
        await Cluster.WaitForRoutableAsync(3, Cluster.AllReplicas);
        await WaitForLastChecksAsync("down", "failed");
        (await ClientRequests.ManyAsync(2, 200)).Should().OnlyContain(answer => answer.Failure == null && answer.Node != "node-4");
        (await Cluster.Api(1).GetAsync(Path)).GetProperty("reason").GetString().Should().BeOneOf("not_serving", "unanswered");

        using var again = StartServer();
        await Cluster.WaitForRoutableAsync(4, Cluster.AllReplicas);
        await Cluster.Api(3).WriteAsync(HttpMethod.Post, $"{Path}/drain");
        await Cluster.WaitForRoutableAsync(3, Cluster.AllReplicas);
        (await Cluster.Api(2).GetAsync(Path)).GetProperty("state").GetString().Should().Be("draining");
    });

    [RootFact]
    public Task Nodes_TwoProgramsOnOneMachine_EndOnlyWithTheirOwnConnections() => WithNodeAsync(async _ =>
    {
        const string Second = "/api/v1/nodes/node-5";
        using var server = StartServer(5, Topology.ClientsPort + 1);
        using var refused = await Cluster.Api(1).SendWithLeaderAsync(
            HttpMethod.Put, Second, new { address = $"{Topology.NodeAddress(Defined)}" });
        refused.StatusCode.Should().Be(System.Net.HttpStatusCode.Conflict);
        (await refused.Content.ReadAsStringAsync())
            .Should().Contain(
                $"nodes 'node-4' and 'node-5' would both serve 'default' at {Topology.NodeAddress(Defined)}:{Topology.ClientsPort}");
        await Cluster.Api(1).WriteAsync(
            HttpMethod.Put, Second, new { address = $"{Topology.NodeAddress(Defined)}", port = Topology.ClientsPort + 1 });
        await Cluster.WaitForRoutableAsync(5, Cluster.AllReplicas);
        await using var held = new HeldConnections(pause: TimeSpan.FromMilliseconds(500));
        await held.OpenAsync(100, Cluster.AllReplicas);

        server.Kill();
        await Cluster.WaitForRoutableAsync(4, Cluster.AllReplicas);
        await held.EachAnswersAsync();

        var connections = await held.StopAsync();
        connections.Select(connection => connection.Node).Distinct().Should().HaveCount(5);
        connections.Should().OnlyContain(connection => connection.Failure == null == (connection.Node != "node-5"));
        (await ClientRequests.ManyAsync(2, 200)).Should().OnlyContain(answer => answer.Failure == null && answer.Node != "node-5");
        await Cluster.Api(1).WriteAsync(HttpMethod.Delete, Second);
    });

    [RootFact]
    public Task Node_AsksForADrain_KeepsItsConnectionsAndGetsNoNewOnes() => WithNodeAsync(async server =>
    {
        await Cluster.Api(1).WriteAsync(
            HttpMethod.Put, $"/api/v1/services/{Cluster.Service}",
            new
            {
                port = Topology.ClientsPort,
                check = new { type = "http", path = "/health", drain_status = 503, interval = "500ms", timeout = "500ms", fall = 4 },
            });
        await using var held = new HeldConnections(pause: TimeSpan.FromMilliseconds(200));
        await held.OpenAsync(60, 1, 2, 3);
        var (_, fails) = await StateAsync();

        await AnswerChecksAsync(503);
        await Cluster.WaitForRoutableAsync(3, Cluster.AllReplicas);
        (await StateAsync()).Should().Be(("draining", fails));
        (await ClientRequests.ManyAsync(2, 200)).Should().OnlyContain(answer => answer.Failure == null && answer.Node != "node-4");
        await held.EachAnswersAsync();

        await AnswerChecksAsync(200);
        await Cluster.WaitForRoutableAsync(4, Cluster.AllReplicas);
        await AnswerChecksAsync(503);
        await Cluster.WaitForRoutableAsync(3, Cluster.AllReplicas);
        var connections = await held.StopAsync();
        connections.Should().OnlyContain(connection => connection.Failure == null).And.Contain(connection => connection.Node == "node-4");

        server.Kill();
        await Eventually.HoldsAsync("the node has left without a failure", async () => await StateAsync() == ("down", fails));

        static Task<string> AnswerChecksAsync(int status) => ClientRequests.TransferAsync(
            Topology.Node(Defined), new IPEndPoint(Topology.NodeAddress(Defined), Topology.ClientsPort), $"GET /health/{status}");

        async Task<(string? State, int Fails)> StateAsync() =>
            await Cluster.Api(2).GetAsync(Path) is var node
                ? (node.GetProperty("state").GetString(), node.GetProperty("fails").GetInt32())
                : default;
    });

    /// <summary>The other nodes have checks of their own, which pass.</summary>
    [RootFact]
    public Task Service_IsAddedAndChanged_HasOnlyTheNodesThatPassItsCheck() => WithNodeAsync(async _ =>
    {
        const string Service = "/api/v1/services/second", Wait = "?wait=applied&timeout=60s";
        const int Closed = 9;
        string[] others = ["node-1", "node-2", "node-3"];

        await Cluster.Api(2).WriteAsync(HttpMethod.Post, $"/api/v1/services{Wait}", Second(Closed));
        (await Cluster.Api(3).RingAsync("second")).Keys.Should().BeEquivalentTo(others);

        await Cluster.Api(3).WriteAsync(HttpMethod.Put, Service + Wait, Second(Topology.ClientsPort));
        (await Cluster.Api(1).RingAsync("second")).Keys.Should().BeEquivalentTo([.. others, "node-4"]);

        await Cluster.Api(1).WriteAsync(HttpMethod.Put, Service + Wait, Second(Closed));
        (await Cluster.Api(2).RingAsync("second")).Keys.Should().HaveCount(4, "the port refuses on all nodes, so the change is held");

        await Cluster.Api(1).WriteAsync(HttpMethod.Put, $"{Service}{Wait}&force=true", Second(Closed));
        (await Cluster.Api(2).RingAsync("second")).Keys.Should().BeEquivalentTo(others);
        await Cluster.Api(1).WriteAsync(HttpMethod.Delete, Service);

        static object Second(int targetPort) => new { name = "second", port = 81, target_port = targetPort, nodes = (string[])["*"] };
    });

    /// <summary>The node has a maintenance page, for instance.</summary>
    [RootFact]
    public Task Node_BackupOfTheService_AnswersWhileNoOtherCan() => WithNodeAsync(async _ =>
    {
        string[] others = ["node-1", "node-2", "node-3"];
        await Cluster.Api(1).WriteAsync(
            HttpMethod.Put, $"/api/v1/services/{Cluster.Service}",
            new { port = Topology.ClientsPort, check = Check, backup_nodes = new[] { "node-4" } });
        await AnswerAsync("the others answer", answer => answer.Node != "node-4");

        await using var load = ClientRequests.LoadThrough(1);
        foreach (var node in others)
        {
            await Cluster.Api(1).WriteAsync(HttpMethod.Post, $"/api/v1/nodes/{node}/drain?force=true");
        }

        await AnswerAsync("the backup node answers", answer => answer.Node == "node-4");
        (await Cluster.Api(2).GetAsync($"/api/v1/services/{Cluster.Service}")).GetProperty("on_backup").GetBoolean().Should().BeTrue();
        foreach (var node in others)
        {
            await Cluster.Api(1).WriteAsync(HttpMethod.Post, $"/api/v1/nodes/{node}/undrain");
        }

        await AnswerAsync("the others answer again", answer => answer.Node != "node-4");
        (await load.StopAsync()).Should().OnlyContain(answer => answer.Failure == null);

        static Task AnswerAsync(string what, Func<Answer, bool> isExpected) => Eventually.HoldsAsync(
            what, async () => (await ClientRequests.ManyAsync(1, 20)).All(answer => answer.Failure == null && isExpected(answer)));
    });

    [RootFact]
    public Task Node_HasMaxConnections_GetsNewOnesAfterOthersHaveEnded() => WithNodeAsync(async _ =>
    {
        const int Limit = 5;
        await Cluster.Api(1).WriteAsync(
            HttpMethod.Put, Path, new { address = $"{Topology.NodeAddress(Defined)}", max_connections = Limit });
        for (var round = 0; round < 2; round++)
        {
            await Eventually.HoldsAsync("the node has no connections", async () => await OpenAsync() == 0);
            await using var held = new HeldConnections();
            // One after the other: on a slow machine, many handshakes at once look like a flood of SYNs.
            for (var opened = 0; opened < 80; opened++)
            {
                await held.OpenAsync(1, 1);
            }

            (await OpenAsync()).Should().Be(Limit);

            var connections = await held.StopAsync();
            connections.Should().OnlyContain(connection => connection.Failure == null);
            connections.Count(connection => connection.Node == "node-4").Should().Be(Limit);
        }

        // Null until the kernel knows the limit.
        async Task<int?> OpenAsync() =>
            (await Cluster.Api(1).GetAsync(Path)).TryGetProperty("open_connections", out var open)
            && open.ValueKind == System.Text.Json.JsonValueKind.Number
                ? open.GetInt32()
                : null;
    });

    [RootFact]
    public Task Node_ReplicasCannotReachIt_StaysWhileOneCan() => WithNodeAsync(async _ =>
    {
        try
        {
            foreach (var cut in new[] { 1, 2 })
            {
                await Partition.CutNodeAsync(Defined, cut);
                await Task.Delay(Detection); // The node would go down in this time.
                (await Cluster.Api(3).StatusAsync()).Routable.Should().Be(4, "{0} of 3 replicas have a broken link to the node", cut);
            }

            await Partition.CutNodeAsync(Defined, 3);
            await Cluster.WaitForRoutableAsync(3, Cluster.AllReplicas);
        }
        finally
        {
            await Partition.HealAsync();
        }

        await Cluster.WaitForRoutableAsync(4, Cluster.AllReplicas);
    });

    /// <summary>The writer is at a further address of the machine, whose loss looks like a power cut.</summary>
    [RootTheory]
    [InlineData("tcp")]
    [InlineData("udp")]
    public Task First_MachineOfTheWriterDies_ChoosesTheNextNodeAlthoughNoCheckSaysSo(string protocol) => WithNodeAsync(async _ =>
    {
        const string Service = "/api/v1/services/single", Writer = "/api/v1/nodes/writer";
        const int Port = 81;
        // A replica may still remember the other case's address as dead, and the service does not fail back.
        var (machine, address) = (Topology.Node(Defined), Topology.NodeAddress(Defined + (protocol == "udp" ? 31 : 30)));
        await Command.SucceedAsync("ip", "-n", machine.Name, "address", "add", $"{address}/32", "dev", "priv");
        using var tcp = machine.Listen(new IPEndPoint(IPAddress.Any, Port));
        await Partition.DropDatagramsAsync(Defined, Port);
        object check = protocol == "udp" ? new { type = "udp", interval = "500ms", timeout = "250ms" } : new { fall = 100 };
        var nodes = new[] { new { name = "writer" }, new { name = "node-4" } };
        await Cluster.Api(1).WriteAsync(
            HttpMethod.Post, "/api/v1/services", new { name = "single", port = Port, protocol, scheduler = "first", nodes, check });
        await Cluster.Api(1).WriteAsync(HttpMethod.Put, Writer, new { address = $"{address}", services = new[] { "single" } });
        await WaitForChoiceAsync("writer");

        await Command.SucceedAsync("ip", "-n", machine.Name, "address", "del", $"{address}/32", "dev", "priv");
        await WaitForChoiceAsync("node-4");

        await Partition.HealAsync();
        await Cluster.Api(1).WriteAsync(HttpMethod.Delete, $"{Writer}?force=true");
        await Cluster.Api(1).WriteAsync(HttpMethod.Delete, Service);

        Task WaitForChoiceAsync(string node) => Eventually.HoldsAsync($"{node} gets the connections", async () =>
        {
            // Only clients make the replicas look at a silent TCP server.
            using var patience = new CancellationTokenSource(TimeSpan.FromMilliseconds(300));
            Task client = ConnectAsync(patience.Token);
            await client.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            return (await Cluster.Api(1).RingAsync("single")).GetValueOrDefault(node) > 0;
        });

        static async Task ConnectAsync(CancellationToken end) =>
            (await Topology.Client.ConnectAsync(new IPEndPoint(Topology.PublicAddress(1), Port), end)).Dispose();
    });

    [RootFact]
    public Task Node_LeaderDies_StaysRoutable() => WithNodeAsync(async _ =>
    {
        var leader = await Cluster.WaitForLeaderAsync(Cluster.AllReplicas);
        var others = Cluster.AllReplicas.Remove(leader);
        var index = (await Cluster.Api(others[0]).GetAsync(Path)).GetProperty("index").GetInt64();
        Cluster.Replica(leader).Kill();

        await Cluster.WaitForHeartbeatsAsync(others);

        var node = await Cluster.Api(others[0]).GetAsync(Path);
        (node.GetProperty("state").GetString(), node.GetProperty("index").GetInt64())
            .Should().Be(("routable", index), "nothing has happened to the node");
        Cluster.StartReplica(leader);
    });

    /// <summary>Starts a web server on the machine without gale-node.</summary>
    private Task<TimeSpan> WaitForLastChecksAsync(string state, string outcome) =>
        Eventually.HoldsAsync($"node-4 is {state}, and the last check of each replica has {outcome}", async () =>
        {
            var node = (await Cluster.Api(2).GetAsync($"/api/v1/services/{Cluster.Service}/nodes?search=node-4")).GetProperty("nodes")[0];
            return node.GetProperty("state").GetString() == state
                && node.GetProperty("checks").EnumerateArray().Count(check => check.GetProperty("outcome").GetString() == outcome) == 3;
        });

    private static Daemon StartServer(int name = Defined, int port = Topology.ClientsPort) => Daemon.Start(
        Topology.Node(Defined), System.IO.Path.Combine(Lane.Directory, $"defined-node-{name}.log"),
        Repository.Script("servers/http_node.py"), $"node-{name}", $"{Topology.NodeAddress(Defined)}", $"{port}");

    private Task WithNodeAsync(
        Func<Daemon, Task> test, [System.Runtime.CompilerServices.CallerMemberName] string name = "") => ObserveAsync(async () =>
    {
        using var server = StartServer();
        await Cluster.WaitForServerAsync(Defined, new IPEndPoint(Topology.NodeAddress(Defined), Topology.ClientsPort));
        await Cluster.Api(1).WriteAsync(
            HttpMethod.Put, $"/api/v1/services/{Cluster.Service}", new { port = Topology.ClientsPort, check = Check });
        await Cluster.Api(2).WriteAsync(HttpMethod.Put, Path, new { address = $"{Topology.NodeAddress(Defined)}" });
        try
        {
            // A node can be routable while the new check is still pending, and does not serve until that has taken effect.
            await Eventually.HoldsAsync("node-4 serves", async () =>
                (await Task.WhenAll(Cluster.AllReplicas.Select(replica => Cluster.Api(replica).RingAsync(Cluster.Service))))
                    .All(ring => ring.ContainsKey("node-4")));
            await Cluster.WaitForRoutableAsync(4, Cluster.AllReplicas);
            await test(server);
        }
        finally
        {
            await Eventually.HoldsAsync("node-4 is removed", async () =>
            {
                using var response = await Cluster.Api(3).SendAsync(HttpMethod.Delete, Path);
                return response.IsSuccessStatusCode;
            });
        }
    }, name);
}
