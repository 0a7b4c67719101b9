using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Consensus;

public sealed class SnapshotTests
{
    /// <summary>Fewer entries than those that cause a snapshot by their number or size.</summary>
    private const int WritesMax = 45_000, Clients = 32;

    [RootFact]
    public async Task Cluster_WhoseLogTookLongToApply_StartsFromASnapshotWithItsEvents()
    {
        await using var cluster = await Cluster.StartAsync("snapshot", new ClusterShape(IsWide: false, [1]) { XdpMode = "off" });
        Daemon.KillTogether([cluster.Replica(3)]);
        await cluster.WaitForLeaderAsync(1, 2);
        for (var writes = 0; await SnapshotOfAsync(1) == 0 || await SnapshotOfAsync(2) == 0; writes += Clients)
        {
            writes.Should().BeLessThan(WritesMax);
            await Task.WhenAll(Enumerable.Range(0, Clients).Select(client => cluster.Api(1).WriteAsync(
                HttpMethod.Post, "/api/v1/blocks", new { cidr = $"192.0.2.{client}", reason = $"write {writes}" })));
        }

        var covered = await SnapshotOfAsync(1) - 20;
        var events = await CoveredEventsAsync(1);
        events.Should().HaveCount(10);

        Daemon.KillTogether([cluster.Replica(1), cluster.Replica(2)]);
        cluster.StartReplicas();
        await cluster.WaitForReadyAsync();

        await cluster.WaitForSameTableAsync(1, 2, 3);
        foreach (var replica in Cluster.AllReplicas)
        {
            (await CoveredEventsAsync(replica)).Should().Equal(events);
        }

        async Task<string[]> CoveredEventsAsync(int replica)
        {
            var answer = await cluster.Api(replica).GetAsync($"/api/v1/events?after={covered}");
            return [.. answer.GetProperty("events").EnumerateArray().Take(10).Select(one => one.GetRawText())];
        }

        async Task<long> SnapshotOfAsync(int replica) =>
            (await cluster.Api(replica).GetAsync("/api/v1/status")).GetProperty("raft").GetProperty("snapshot_index").GetInt64();
    }
}
