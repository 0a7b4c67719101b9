using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Failover;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Forwarding;

/// <summary>round_robin and persistence with L4, L2 and L3.</summary>
public sealed class SchedulingTests(DirectFailoverFixture fixture) : ClusterTests(fixture), IClassFixture<DirectFailoverFixture>
{
    private static readonly Dictionary<string, IPEndPoint> Services = new(StringComparer.Ordinal)
    {
        ["translated-4"] = new(Topology.TranslatedAddress(AddressFamily.InterNetwork), 8080),
        ["direct-6"] = new(Topology.DirectAddress(AddressFamily.InterNetworkV6), 8080),
        ["tunnelled-4"] = new(Topology.TunnelledAddress(AddressFamily.InterNetwork), 8080),
    };

    [RootFact]
    public Task Client_TakesTurnsAndThenStays_ThroughAReturnOfNodesABootAndAFailover() => ObserveAsync(async () =>
    {
        await MoveAsync(to: 1);
        await SetAsync("--scheduler round_robin");
        foreach (var service in Services.Values)
        {
            (await ClientRequests.ManyAsync(service, 6)).CountBy(answer => answer.Node ?? "").Select(n => n.Value).Should().Equal(2, 2, 2);
        }

        // Without the entry, another replica would begin with the first node.
        await SetAsync("--persistence 10m");
        (await RunAsync("galectl", "services", "-o", "wide")).Should().Contain("persistence=10m");
        await ChangeFirstNodesAsync("drain");
        var nodes = await NodesAsync();
        nodes.Should().HaveCount(Services.Count);
        await ChangeFirstNodesAsync("undrain");
        (await NodesAsync()).Should().Equal(nodes);

        (await Cluster.Replica(2).TerminateAsync()).Should().Be(0);
        await RunAsync("gale-lb", "--config", Path.Combine(Cluster.Directory, "lb-2/lb.toml"), "--detach");
        Cluster.StartReplica(2);
        await Eventually.HoldsAsync("replica 2 is ready", Cluster.Api(2).IsReadyAsync);
        await Eventually.HoldsAsync("replica 2 shows the entry", async () =>
            (await Cluster.Api(2).GetTextAsync($"/api/v1/explain?src=10.98.1.100:9&dst={Services["translated-4"]}"))
            .Contains($"an entry for {nodes[0]}", StringComparison.Ordinal));
        Cluster.Replica(1).Kill();
        await Eventually.HoldsAsync("replica 1 has no address", async () => !(await Cluster.Api(3).HoldersAsync()).ContainsValue(1));
        Cluster.StartReplica(1);
        await Eventually.HoldsAsync("replica 1 is ready", Cluster.Api(1).IsReadyAsync);
        foreach (var replica in new[] { 3, 2, 1 })
        {
            await MoveAsync(to: replica);
            (await NodesAsync()).Should().Equal(nodes, "replica {0} has the entries", replica);
        }
    });

    private static async Task<List<string?>> NodesAsync()
    {
        var answers = await Task.WhenAll(Services.Values.Select(service => ClientRequests.ManyAsync(service, 6)));
        return [.. answers.SelectMany(ofService => ofService.Select(answer => answer.Node ?? answer.Failure).Distinct())];
    }

    private async Task SetAsync(string option)
    {
        foreach (var name in Services.Keys)
        {
            await RunAsync("galectl", $"services set {name} {option} --wait".Split(' '));
        }
    }

    private async Task ChangeFirstNodesAsync(string change)
    {
        foreach (var node in new[] { 1, 5 })
        {
            await Cluster.Api(1).WriteAsync(HttpMethod.Post, $"/api/v1/nodes/node-{node}/{change}?wait=applied");
        }
    }

    private Task<string> RunAsync(string program, params string[] arguments) => Command.SucceedAsync(
        "nsenter", [$"--net={Topology.Replica(2).Path}", "env", "GALECTL_TIMEOUT=1m", Cluster.Binary(program), .. arguments]);

    private Task MoveAsync(int to) => Task.WhenAll(Services.Values.Select(service => Cluster.MoveAsync(service.Address, to)));
}
