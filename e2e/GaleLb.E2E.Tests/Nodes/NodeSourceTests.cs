using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Nodes;

/// <summary>The replicas find their nodes by a name server, which runs on the fourth machine.</summary>
[Trait(ParallelTestFramework.First, "")]
public sealed class NodeSourceTests : BareReplicaTests
{
    private const int NameServer = 4;

    private static string Records => Path.Combine(Lane.Directory, nameof(NodeSourceTests), "records");

    [RootFact]
    public async Task Name_AddressesChangeAfterTheLeaderDied_MovesNewConnectionsAndRemovesTheNode()
    {
        using var web1 = StartWeb(1);
        using var web2 = StartWeb(2);
        using var web3 = StartWeb(3);
        Answer(1, 2);
        using var names = Start(NameServer, "name_server.py", $"{Topology.NodeAddress(NameServer)}", Records);
        foreach (var replica in Cluster.AllReplicas)
        {
            await Replicas.RestartAsync(replica, [$"GALE_NAME_SERVER={Topology.NodeAddress(NameServer)}"]);
        }

        await ServeAsync(Cluster.AllReplicas, 1, 2);
        var leader = await LeaderAsync();
        Replicas.Process(leader).Kill();
        Answer(2, 3);
        int[] others = [.. Cluster.AllReplicas.Remove(leader)];
        await ServeAsync(others, 2, 3);
        (await NodesAsync(others[0])).Should().Contain((Name(1), "routable", 0), "the dead replica may forward connections to it");

        await Replicas.RestartAsync(leader, [$"GALE_NAME_SERVER={Topology.NodeAddress(NameServer)}"]);
        await Eventually.HoldsAsync("the old node is removed", async () => (await NodesAsync(others[1])).All(node => node.Name != Name(1)));

        names.Kill();
        await Eventually.HoldsAsync("the leader says that the name server fails", async () =>
            (await Task.WhenAll(Cluster.AllReplicas.Select(replica => Replicas.Api(replica).GetTextAsync("/api/v1/status"))))
                .Any(status => status.Contains("nodes found: nodes.example (A): ")));
        await ServeAsync(others, 2, 3);
    }

    private static void Answer(params int[] nodes)
    {
        // The server may just be reading it.
        File.WriteAllLines(Records + ".new", nodes.Select(node => $"{Topology.NodeAddress(node)}"));
        File.Move(Records + ".new", Records, overwrite: true);
    }

    private Task<TimeSpan> ServeAsync(IEnumerable<int> replicas, params int[] nodes) => Eventually.HoldsAsync(
        $"nodes {string.Join(", ", nodes)} get connections", async () =>
        (await Task.WhenAll(replicas.Select(NodesAsync)))
            .All(
                seen => seen.Where(node => node is { State: "routable", Weight: > 0 }).Select(node => node.Name)
                    .SequenceEqual(nodes.Select(Name))));

    private async Task<(string Name, string State, int Weight)[]> NodesAsync(int replica) =>
    [
        .. (await Replicas.Api(replica).GetAsync("/api/v1/nodes?consistency=local")).GetProperty("nodes").EnumerateArray()
            .Select(
                node => (node.GetProperty("id").GetString()!, node.GetProperty("state").GetString()!, node.GetProperty("weight")
                    .GetInt32())),
    ];

    private async Task<int> LeaderAsync()
    {
        var leader = 0;
        await Eventually.HoldsAsync("a replica leads", async () =>
        {
            var states = await Task.WhenAll(Cluster.AllReplicas.Select(replica => Replicas.Api(replica).StatusAsync()));
            leader = 1 + Array.FindIndex(states, state => state.IsLeader);
            return leader > 0;
        });
        return leader;
    }

    private static string Name(int node) => $"found-{Topology.NodeAddress(node)}";

    private static Daemon StartWeb(int node) =>
        Start(node, "http_node.py", $"node-{node}", $"{Topology.NodeAddress(node)}", $"{Topology.ClientsPort}");

    private static Daemon Start(int node, string script, params IEnumerable<string> arguments) =>
        Daemon.Start(
            Topology.Node(node), Path.Combine(Lane.Directory, nameof(NodeSourceTests), $"{script}-{node}.log"),
            Repository.Script($"servers/{script}"), arguments);
}
