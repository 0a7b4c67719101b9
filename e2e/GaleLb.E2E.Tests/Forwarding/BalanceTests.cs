using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Forwarding;

/// <summary>Checks that requests through any replica are distributed among the nodes according to the ring's shares.</summary>
[Collection(nameof(ChangingNodesFixture))]
public sealed class BalanceTests(ChangingNodesFixture fixture) : ClusterTests(fixture)
{
    [RootFact]
    public Task Requests_ThroughEachReplica_AreSharedAsTheRingSays() => ObserveAsync(async () =>
    {
        const int Count = 600;
        foreach (var replica in Cluster.AllReplicas)
        {
            var ring = await Cluster.Api(replica).RingAsync(Cluster.Service);
            ring.Keys.Should().BeEquivalentTo("node-1", "node-2", "node-3");
            ring.Values.Sum().Should().BeApproximately(1.0, 0.001);

            var nodes = await RequestFromPortsAsync(replica, firstPort: 20_000, Count);

            foreach (var (node, share) in ring)
            {
                // Each cluster has its own seed for the hash. Allow five standard deviations of a binomial distribution.
                var deviation = Math.Sqrt(Count * share * (1 - share));
                nodes.Count(name => name == node)
                    .Should().BeInRange(
                        (int)((Count * share) - (5 * deviation)), (int)((Count * share) + (5 * deviation)),
                        $"{node} has {share:P1} of lb-{replica}'s ring");
            }
        }
    });

    [RootFact]
    public Task Table_OnAllReplicas_IsTheSameAtTheSameIndex() => ObserveAsync(async () =>
        (await Cluster.WaitForSameTableAsync(Cluster.AllReplicas)).Should().MatchRegex("^[0-9a-f]{64}$"));

    [RootFact]
    public Task FourthNode_Joining_GetsItsShareEverywhere() => ObserveAsync(async () =>
    {
        await using var load = ClientRequests.LoadThrough(1, 2, 3);
        await Cluster.StartNodeAsync(4);
        await Cluster.WaitForRoutableAsync(4, Cluster.AllReplicas);

        foreach (var replica in Cluster.AllReplicas)
        {
            (await Cluster.Api(replica).RingAsync(Cluster.Service))["node-4"].Should().BeApproximately(0.25, 0.02);
            (await RequestFromPortsAsync(replica, firstPort: 21_000, 400)).Count(node => node == "node-4").Should().BeInRange(57, 143);
        }

        (await Cluster.Node(4).TerminateAsync()).Should().Be(0);
        await Cluster.WaitForRoutableAsync(3, Cluster.AllReplicas);
        (await load.StopAsync()).Should().OnlyContain(
            answer => answer.Failure == null, "a node that comes or leaves costs nobody a request");
        Cluster.KillNode(4);
    });

    /// <summary>Sends a request from each port, checks that the node of its slot in the ring answers, and returns these nodes.</summary>
    /// <remarks>
    /// The kernel's own choice of ports is no fair sample. It skips those in TIME_WAIT, and the connections of a node that an earlier test
    /// has killed leave none.
    /// </remarks>
    private async Task<List<string>> RequestFromPortsAsync(int replica, int firstPort, int count)
    {
        List<string> nodes = [];
        foreach (var ports in Enumerable.Range(firstPort, count).Chunk(16))
        {
            nodes.AddRange(await Task.WhenAll(ports.Select(port => RequestFromPortAsync(replica, port))));
        }

        return nodes;
    }

    private async Task<string> RequestFromPortAsync(int replica, int port)
    {
        var (from, to) = (new IPEndPoint(Topology.Address(1, 100, AddressFamily.InterNetwork), port), ClientRequests.EndPoint(replica));
        var expected = await Cluster.Api(replica).GetAsync($"/api/v1/explain?src={from}&dst={to}&consistency=local");
        expected.GetProperty("slot").GetInt32().Should().BeGreaterThanOrEqualTo(0, "the ring chooses the node");

        var answer = await ClientRequests.FromAsync(from, to);

        answer.Failure.Should().BeNull();
        answer.Node.Should().Be(expected.GetProperty("node").GetString(), $"it has the slot of {from} in lb-{replica}'s ring");
        return answer.Node!;
    }
}
