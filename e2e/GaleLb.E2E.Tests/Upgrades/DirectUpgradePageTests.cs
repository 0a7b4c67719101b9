using System.Collections.Immutable;
using System.Net;
using GaleLb.E2E.Tests.Failover;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Upgrades;

/// <summary>A cluster of the last release with a key, source addresses, and two nodes for each IP version.</summary>
public sealed class DirectUpgradePageFixture : DirectFailoverFixture
{
    protected override string[] Settings => ["GALE_ENFORCE_SINGLE_CONFIGURATION=true", "GALE_MOVING_SOURCES=true"];

    protected override ClusterShape Shape =>
        base.Shape with { StartsReleased = true, HasShortTimeouts = false, HasKey = true, Nodes = [1, 2, 5, 6] };
}

/// <summary>Upgrades replicas and nodes with L2 and L3 services of both IP versions, and goes back.</summary>
/// <remarks>As <see cref="UpgradeTests"/>.</remarks>
[Trait("Category", "Release")]
public sealed class DirectUpgradePageTests(DirectUpgradePageFixture fixture) : UpgradePage(fixture), IClassFixture<DirectUpgradePageFixture>
{
    protected override ImmutableArray<IPEndPoint> Services => DirectFailoverTests.Services;

    [RootFact]
    public Task ReplicasAndNodes_AreUpgradedAndGoBack_NoConnectionFails() => ObserveAsync(async () =>
    {
        await WaitForVotersAsync();
        // With round_robin, each node gets open connections, and a replica that has lost them cannot find their node by the hash.
        await ScheduleAsync("round_robin");
        await Page.RunLineAsync(1, "galectl services set tunnelled-4 --persistence 10m --wait");
        var version = await VersionAsync();

        await UnnoticedAsync(
        [
            // docs/operations/scheduling.md lets round_robin reset a connection that begins during a move.
            () => ScheduleAsync("maglev"),
            () => Page.RunBlockAsync("By hand", 0, 1),
            .. Each(AllButTheFirst, replica => Page.RunBlockAsync("By hand", 1, replica)),
            .. Each(Cluster.Shape.Nodes, UpgradeNodeAsync),
            () => ShouldStayAtAsync(version),
            .. Each(All, replica => Page.RunAsync("Going back", [replica])),
            .. Each(Cluster.Shape.Nodes, DowngradeNodeAsync),
            () => ShouldStayAtAsync(version),
        ]);
    });

    private static IEnumerable<Func<Task>> Each(IEnumerable<int> machines, Func<int, Task> step) =>
        machines.Select<int, Func<Task>>(machine => () => step(machine));

    private async Task ScheduleAsync(string scheduler)
    {
        await Page.RunLineAsync(1, $"galectl services set direct-4 --scheduler {scheduler} --wait");
        await Page.RunLineAsync(1, $"galectl services set tunnelled-6 --scheduler {scheduler} --wait");
    }

    private async Task UpgradeNodeAsync(int node)
    {
        await StopNodeAsync(node);
        await StartNodeAsync(node, Repository.Binary);
        await WaitForLogAsync(node, "the next gale-node has taken over");
    }

    private async Task DowngradeNodeAsync(int node)
    {
        var keeper = await StopNodeAsync(node);
        // A keeper that is still starting would end without its cleanup.
        await Eventually.HoldsAsync("the keeper waits at its socket", async () =>
            (await Command.RunAsync("ls", "-l", $"/proc/{keeper}/fd")).Output.Contains("eventpoll", StringComparison.Ordinal));
        await Command.SucceedAsync("sh", "-c", $"kill {keeper}");
        await WaitForLogAsync(node, "a signal has ended the wait for open connections");
        await StartNodeAsync(node, Repository.ReleasedBinary);
    }

    /// <summary>Stops gale-node, and returns the process id of its keeper.</summary>
    private async Task<string> StopNodeAsync(int node)
    {
        var logged = Cluster.Node(node).Log.Length;
        (await Cluster.Node(node).TerminateAsync()).Should().Be(0);
        var parts = Cluster.Node(node).Log[logged..].Split(" keeps the service addresses");
        parts.Should().HaveCount(2, "node-{0} has open connections", node);
        await Eventually.HoldsAsync($"node-{node} has left", async () =>
            (await Cluster.Api(1).NodeAsync($"node-{node}"))?.State != "routable");
        return parts[0].Split(' ')[^1];
    }

    private async Task StartNodeAsync(int node, Func<string, string> release)
    {
        Cluster.Binary = release;
        await Cluster.StartNodeAsync(node);
        await Task.WhenAll(All.Select(replica => Cluster.Api(replica).CatchUpAsync()));
        await Cluster.WaitForRoutableAsync(Cluster.Shape.Nodes.Length, All);
    }

    private Task<TimeSpan> WaitForLogAsync(int node, string text) => Eventually.HoldsAsync(
        $"node-{node} logs \"{text}\"", () => Task.FromResult(Cluster.Node(node).Log.Contains(text, StringComparison.Ordinal)));
}
