using System.Net;
using System.Text;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Nodes;

/// <summary>Static nodes with a service of TCP and one of UDP. The guards keep all nodes that fail together but one.</summary>
public sealed class ServiceHealthFixture : ClusterFixture
{
    protected override ClusterShape Shape => ClusterShape.Plain with { HasStaticNodes = true, HasDatagrams = true };

    protected override string[] Settings => ["GALE_MAX_EJECT_SHARE=0.34"];

    /// <summary>Each test begins by applying its own services and nodes.</summary>
    protected override Task ResetAsync() => Task.WhenAll(Shape.Nodes.Select(Cluster.StartNodeAsync));
}

/// <summary>The failure of one check takes no more than it must, and every repair gets through.</summary>
[Trait("Category", "Long")]
public sealed class ServiceHealthTests(ServiceHealthFixture fixture) : ClusterTests(fixture), IClassFixture<ServiceHealthFixture>
{
    private static readonly string[] All = ["node-1", "node-2", "node-3"];

    private static string Web => Service("web", "check = { type = 'http', path = '/health', interval = '500ms' }");

    [RootFact]
    public Task IfAllFail_TheHealthPageBreaksBesideASecondService_NodesWithOpenPortsServe() => ObserveAsync(async () =>
    {
        var other = $"[[services]]\nname = 'other'\nport = 81\ntarget_port = {Topology.ClientsPort}\n";
        await BeginAsync(Web + "if_all_fail = 'keep'\n" + other + Nodes(), All);
        await using var load = ClientRequests.LoadThrough(Cluster.AllReplicas);

        await AnswerChecksAsync(503);

        await Cluster.Api(1).WaitForFindingAsync("risk service_on_failed_nodes");
        (await load.StopAsync()).Should().NotBeEmpty().And.OnlyContain(answer => answer.Failure == null);
        Cluster.NodeService(1).Kill();
        await WaitForRingAsync("web", "node-2", "node-3");
        await AnswerChecksAsync(200, from: 2);
    });

    [RootFact]
    public Task Independent_TheWebServerOfANodeStops_TheServiceKeepsTheNode() => ObserveAsync(async () =>
    {
        await BeginAsync(Web + Service("vpn", "protocol = 'udp'\nindependent = true\nflow_grace = '0s'") + Nodes(), All);
        await WaitForRingAsync("vpn", All);
        using var flows = new Datagrams(ClientRequests.EndPoint(1), flows: 48);
        var before = await flows.AskAsync(times: 1, bytes: 8);

        Cluster.NodeService(1).Kill();

        await WaitForRingAsync("web", "node-2", "node-3");
        await Cluster.WaitForRoutableAsync(3, Cluster.AllReplicas);
        (await flows.AskAsync(times: 1, bytes: 8)).SelectMany(nodes => nodes)
            .Should().Equal(before.SelectMany(nodes => nodes)).And.Contain("node-1");
    });

    [RootFact]
    public Task Switch_TheNewNodeStartsLater_NoRequestFails() => ObserveAsync(async () =>
    {
        await BeginAsync(Web + "nodes = ['node-1', 'node-2']\n" + Nodes(), "node-1", "node-2");
        Cluster.NodeService(3).Kill();
        await Eventually.HoldsAsync("node-3 is unused", async () =>
            (await Cluster.Api(1).GetAsync("/api/v1/nodes/node-3")).GetProperty("reason").GetString() == "unused");
        await using var load = ClientRequests.LoadThrough(Cluster.AllReplicas);

        await ApplyAsync(Web + "nodes = ['node-3']\n" + Nodes());

        await Eventually.HoldsAsync("the change is held", async () =>
            (await Cluster.Api(1).GetAsync("/api/v1/services/web")).GetProperty("change_held").GetBoolean());
        await Cluster.StartNodeAsync(3);
        await WaitForRingAsync("web", "node-3");
        (await load.StopAsync()).Should().NotBeEmpty().And.OnlyContain(answer => answer.Failure == null);
    });

    [RootFact]
    public Task Apply_AllServersHaveMoved_IsNotRefusedForTheDeadSuspects() => ObserveAsync(async () =>
    {
        await BeginAsync(Web + Nodes(), All);
        Array.ForEach([1, 2, 3], node => Cluster.NodeService(node).Kill());
        using var server = Daemon.Start(
            Topology.Node(4), Path.Combine(Lane.Directory, "moved-node.log"), Repository.Script("servers/http_node.py"), "node-4",
            $"{Topology.NodeAddress(4)}", $"{Topology.ClientsPort}");
        await Eventually.HoldsAsync("a guard keeps a suspect", async () =>
            (await Cluster.Api(1).GetAsync("/api/v1/status")).GetProperty("nodes").GetProperty("suspect").GetInt32() > 0);

        await Eventually.HoldsAsync("the file is accepted without force", async () =>
        {
            using var response = await Cluster.Api(1).SendWithLeaderAsync(HttpMethod.Put, "/api/v1/config", await FileAsync(Web + Node(4)));
            return response.IsSuccessStatusCode;
        });

        await WaitForRingAsync("web", "node-4");
    });

    private static string Service(string name, string keys) => $"[[services]]\nname = '{name}'\nport = {Topology.ClientsPort}\n{keys}\n";

    private static string Node(int number) => $"[[nodes]]\nname = 'node-{number}'\nip = '{Topology.NodeAddress(number)}'\n";

    private static string Nodes() => Node(1) + Node(2) + Node(3);

    private static async Task AnswerChecksAsync(int status, int from = 1)
    {
        for (var node = from; node <= All.Length; node++)
        {
            await ClientRequests.TransferAsync(
                Topology.Node(node), new IPEndPoint(Topology.NodeAddress(node), Topology.ClientsPort), $"GET /health/{status}");
        }
    }

    /// <summary>Returns a file with these services and nodes, and with the cluster's settings of health.</summary>
    private async Task<byte[]> FileAsync(string definitions)
    {
        var present = await Cluster.Api(1).GetTextAsync("/api/v1/config/export");
        var health = present.Split('\n').SkipWhile(line => line != "[node_health]").Skip(1).TakeWhile(line => !line.StartsWith('['));
        return Encoding.UTF8.GetBytes($"[node_health]\n{string.Join('\n', health)}\n{definitions}");
    }

    private async Task ApplyAsync(string definitions, string query = "") =>
        await Cluster.Api(1).WriteAsync(HttpMethod.Put, $"/api/v1/config{query}", await FileAsync(definitions));

    private async Task BeginAsync(string definitions, params string[] ring)
    {
        await ApplyAsync(definitions, "?force=true&wait=applied&timeout=60s");
        await Cluster.WaitForRoutableAsync(3, Cluster.AllReplicas);
        await Eventually.HoldsAsync("no node fails", async () =>
            (await Cluster.Api(1).GetAsync("/api/v1/status")).GetProperty("nodes") is var nodes
            && nodes.GetProperty("failing").GetInt32() + nodes.GetProperty("suspect").GetInt32() == 0);
        await WaitForRingAsync("web", ring);
        await Cluster.WaitForRoutableAsync(3, Cluster.AllReplicas);
    }

    private Task<TimeSpan> WaitForRingAsync(string service, params string[] nodes) =>
        Eventually.HoldsAsync($"{service} has {string.Join(", ", nodes)}", async () =>
            (await Task.WhenAll(Cluster.AllReplicas.Select(replica => Cluster.Api(replica).RingAsync(service))))
                .All(ring => ring.Keys.Order(StringComparer.Ordinal).SequenceEqual(nodes)));
}
