using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Nodes;

/// <summary>A cluster that blacklists nodes after few failures, for longer than a test takes.</summary>
public sealed class StrictClusterFixture : ClusterFixture
{
    protected override string[] Settings => ["GALE_BLACK_LIST_AFTER_FAILS=2", "GALE_BLACK_LIST_EXPIRY=1h"];
}

/// <summary>Checks that a node with too many failures gets no requests through any replica.</summary>
public sealed class BlacklistTests(StrictClusterFixture fixture) : ClusterTests(fixture), IClassFixture<StrictClusterFixture>
{
    [RootFact]
    public Task Node_FailingTooOften_IsBlacklistedEverywhere() => ObserveAsync(async () =>
    {
        for (var fail = 1; fail <= 2; fail++)
        {
            await Cluster.WaitForRoutableAsync(3, Cluster.AllReplicas);
            Cluster.NodeService(1).Kill();
            await Cluster.WaitForRoutableAsync(2, Cluster.AllReplicas);
            (await Cluster.Api(2).NodeAsync("node-1"))!.Fails.Should().Be(fail);
            await Cluster.StartNodeAsync(1);
        }

        await Eventually.HoldsAsync("the node's own log says that it is blacklisted", () =>
            Task.FromResult(Cluster.Node(1).Log.Contains("blacklisted", StringComparison.OrdinalIgnoreCase)));
        foreach (var replica in Cluster.AllReplicas)
        {
            (await Cluster.Api(replica).GetTextAsync("/api/v1/blacklist")).Should().Contain("node-1");
            (await Cluster.Api(replica).NodeAsync("node-1"))!.State.Should().Be("blacklisted");
            (await ClientRequests.ManyAsync(replica, 50)).Should().OnlyContain(answer => answer.Failure == null && answer.Node != "node-1");
        }
    });
}

/// <summary>A cluster that blacklists a node at its first failure, for a short time.</summary>
public sealed class ForgivingClusterFixture : ClusterFixture
{
    protected override string[] Settings => ["GALE_BLACK_LIST_AFTER_FAILS=1", "GALE_BLACK_LIST_EXPIRY=2s"];

    protected override ClusterShape Shape => ClusterShape.Plain with { XdpMode = "off" };
}

/// <summary>Reads from the events that a blacklisting has ended. A test on a busy machine may be too slow to see it last.</summary>
public sealed class BlacklistExpiryTests(ForgivingClusterFixture fixture) : ClusterTests(fixture), IClassFixture<ForgivingClusterFixture>
{
    [RootFact]
    public Task Node_Blacklisted_StartsOverWhenItsTimeIsOver() => ObserveAsync(async () =>
    {
        var before = await Cluster.Api(1).CatchUpAsync();
        Cluster.NodeService(1).Kill();
        await Cluster.WaitForRoutableAsync(2, Cluster.AllReplicas);
        await Cluster.StartNodeAsync(1);

        await Cluster.WaitForRoutableAsync(3, Cluster.AllReplicas);

        var events = (await Cluster.Api(1).EventsAsync(before)).Where(e => e.Subject == "node-1").ToList();
        events.Select(e => e.Kind).Should().ContainInOrder("node_blacklisted", "node_blacklist_ended", "node_routable");
        (TimeOf("node_blacklist_ended") - TimeOf("node_blacklisted")).Should().BeGreaterThanOrEqualTo(2000, "it lasts by the log's time");
        (await Cluster.Api(3).NodeAsync("node-1"))!.Fails.Should().Be(0, "it starts over");

        long TimeOf(string kind) => events.First(e => e.Kind == kind).LogTimeMs;
    });
}
