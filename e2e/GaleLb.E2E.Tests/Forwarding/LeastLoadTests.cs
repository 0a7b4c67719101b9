using System.Net;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Forwarding;

/// <summary>Tests the scheduler least_load. The kernels of the nodes count the connections.</summary>
[Trait("Category", "Long")]
public sealed class LeastLoadTests(ClusterFixture fixture) : ClusterTests(fixture), IClassFixture<ClusterFixture>
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    [RootFact]
    public Task Requests_OneNodeIsSlow_GoToTheOthers() => ObserveAsync(async () =>
    {
        (await Command.InAsync(
            Topology.Replica(1), Repository.Binary("galectl"), "services", "set", Cluster.Service, "--scheduler", "least_load"))
            .ExitCode.Should().Be(0);
        foreach (var (node, milliseconds) in new[] { (1, 100), (2, 1000), (3, 100) })
        {
            await ClientRequests.TransferAsync(
                Topology.Node(node), new IPEndPoint(Topology.NodeAddress(node), Topology.ClientsPort), $"GET /delay/{milliseconds}");
        }

        await using var load = ClientRequests.LoadThrough(TimeSpan.FromMilliseconds(5), Cluster.AllReplicas);
        await Eventually.HoldsAsync(
            "the slow node has a smaller part of the ring", Patience,
            async () => (await Cluster.Api(1).RingAsync(Cluster.Service))["node-2"] < 0.2);
        var since = DateTime.UtcNow;
        await load.ContinueAsync(1000);
        var answers = await load.StopAsync();

        answers.Should().OnlyContain(answer => answer.Failure == null, "a new ring ends no connection");
        var late = answers.Where(answer => answer.At > since).ToList();
        late.Count(answer => answer.Node == "node-2").Should().BeLessThan(late.Count / 4);
        (await Cluster.Api(1).GetAsync("/api/v1/nodes/node-2")).GetProperty("load_share").GetInt32().Should().BeLessThan(60);
        (await Cluster.WaitForSameTableAsync(Cluster.AllReplicas)).Should().MatchRegex("^[0-9a-f]{64}$");
    });
}
