using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Forwarding;

/// <summary>Keeps thousands of connections open while nodes are added and removed.</summary>
[Collection(nameof(ChangingNodesFixture))]
public sealed class HeldConnectionTests(ChangingNodesFixture fixture) : ClusterTests(fixture)
{
    private const int Before = 3000;
    private const int Later = 600;

    [RootFact]
    public Task Connections_WhileNodesComeAndGo_StayWithTheirNodesAndOnlyThoseOfADeadNodeBreak() => ObserveAsync(async () =>
    {
        await using var held = new HeldConnections();
        await held.OpenAsync(Before, Cluster.AllReplicas);

        await Cluster.StartNodeAsync(4);
        await Cluster.WaitForRoutableAsync(4, Cluster.AllReplicas);
        await held.OpenAsync(Later, Cluster.AllReplicas);
        await WriteAsync("drain");
        await Cluster.WaitForRoutableAsync(3, Cluster.AllReplicas);
        await held.EachAnswersAsync();
        await WriteAsync("undrain");
        await Cluster.WaitForRoutableAsync(4, Cluster.AllReplicas);
        Cluster.KillNode(1);
        await Cluster.WaitForRoutableAsync(3, Cluster.AllReplicas);
        await held.EachAnswersAsync();
        await Cluster.StartNodeAsync(1);
        await Cluster.WaitForRoutableAsync(4, Cluster.AllReplicas);
        await held.OpenAsync(Later, Cluster.AllReplicas);

        var connections = await held.StopAsync();
        connections.Should().HaveCount(Before + Later + Later);
        connections.Where(c => c.Failure?.StartsWith(HeldConnections.Misrouted, StringComparison.Ordinal) is true).Should().BeEmpty();
        connections.Where(c => c.Failure is not null && c.Node != "node-1").Should().BeEmpty("their nodes were there all the time");
        connections.Count(c => c.Failure is not null)
            .Should().BeInRange(Before / 5, (Before + Later) / 2, "node-1 had its share of those opened before its death");
        connections.Select(c => c.Node).Distinct().Should().HaveCount(4);
    });

    private async Task WriteAsync(string write) => await Cluster.Api(2).WriteAsync(HttpMethod.Post, $"/api/v1/nodes/node-2/{write}");
}
