using System.Net;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Forwarding;

/// <summary>The short case of <see cref="LeastLoadTests"/>, with a fixed number of connections on each node.</summary>
[Collection(nameof(ChangingDefinitionsFixture))]
public sealed class NodeLoadTests(ChangingDefinitionsFixture fixture) : ClusterTests(fixture)
{
    [RootFact]
    public Task Node_WithMoreConnectionsThanTheOthers_GetsASmallerPartOfTheRing() => ObserveAsync(async () =>
    {
        var sockets = await Task.WhenAll(
            from node in Cluster.Shape.Nodes
            from _ in Enumerable.Range(0, node == 2 ? 60 : 10)
            select Topology.Replica(1).ConnectAsync(
                new IPEndPoint(Topology.NodeAddress(node), Topology.ClientsPort), CancellationToken.None));
        try
        {
            await Cluster.Api(1).WriteAsync(
                HttpMethod.Put, $"/api/v1/services/{Cluster.Service}", new { port = Topology.ClientsPort, scheduler = "least_load" });

            await Eventually.HoldsAsync(
                "node-2 has a smaller part of the ring", async () => (await Cluster.Api(1).RingAsync(Cluster.Service))["node-2"] < 0.3);
            (await Cluster.Api(1).GetAsync("/api/v1/nodes/node-2")).GetProperty("load_share").GetInt32().Should().BeLessThan(100);
            (await Cluster.Api(1).GetAsync("/api/v1/nodes/node-1")).GetProperty("load_share").GetInt32().Should().Be(100);
            await Cluster.WaitForSameTableAsync(Cluster.AllReplicas);
            (await ClientRequests.ManyAsync(1, 20)).Should().OnlyContain(answer => answer.Failure == null);
        }
        finally
        {
            Array.ForEach(sockets, socket => socket.Dispose());
        }
    });
}
