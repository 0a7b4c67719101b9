using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Upgrades;

/// <summary>A replica whose programs are at TCX goes back to the last release, which takes over their links.</summary>
/// <remarks>As <see cref="UpgradeTests"/>.</remarks>
[Trait("Category", "Release")]
public sealed class TcxReleaseTests(ReleasedClusterFixture fixture) : ClusterTests(fixture), IClassFixture<ReleasedClusterFixture>
{
    private const int Held = 20;

    [RootTheory]
    [InlineData(false)]
    [InlineData(true)]
    public Task GoingBack_AfterAStopOrACrash_KeepsLinksAndConnections(bool crashes) => ObserveAsync(async () =>
    {
        using var plugin = Daemon.Start(
            Topology.Replica(3), Path.Combine(Cluster.Directory, $"plugin-{crashes}.log"), "/usr/bin/python3",
            Repository.Script("topology/tcx_plugin.py"), "next", "pub", "priv", "lo");
        await Eventually.HoldsAsync("the plugin is attached", () => Task.FromResult(plugin.Log.Length > 0));
        (await Cluster.Replica(3).TerminateAsync()).Should().Be(0);
        await StartAsync(Repository.Binary);
        var links = await LinksAsync();
        links.Should().HaveCount(3);
        await using var held = new HeldConnections(TimeSpan.FromMilliseconds(20));
        await held.OpenAsync(Held, [ClientRequests.EndPoint(3)]);

        if (crashes)
        {
            Cluster.Replica(3).Kill();
        }
        else
        {
            (await Cluster.Replica(3).TerminateAsync()).Should().Be(0);
        }

        await StartAsync(Repository.ReleasedBinary);

        (await LinksAsync()).Should().BeEquivalentTo(links);
        (await NetworkState.OfAsync(Topology.Replica(3))).Text.Should().Contain("gale_tc_claim");
        await held.EachAnswersAsync();
        (await held.StopAsync()).Where(connection => connection.Failure is not null).Should().BeEmpty();
    });

    private static Task<string[]> LinksAsync() => Task.WhenAll(Directory.GetFiles(Topology.Pins, "*tcx-*", SearchOption.AllDirectories)
        .Select(async pin => (await Command.SucceedAsync("bpftool", "link", "show", "pinned", pin)).Split(':')[0]));

    private async Task StartAsync(Func<string, string> binary)
    {
        Cluster.Binary = binary;
        Cluster.StartReplica(3);
        await Eventually.HoldsAsync("lb-3 is ready", () => Cluster.Api(3).IsReadyAsync());
    }
}
