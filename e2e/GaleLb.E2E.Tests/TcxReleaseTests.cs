using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests;

/// <summary>A replica whose programs are at TCX goes back to 0.2.0, which knows only filters.</summary>
/// <remarks>As <see cref="UpgradeTests"/>.</remarks>
[Trait("Category", "Release")]
public sealed class TcxReleaseTests(ReleasedClusterFixture fixture) : ClusterTests(fixture), IClassFixture<ReleasedClusterFixture>
{
    private const int Held = 20;

    [RootTheory]
    [InlineData(false)]
    [InlineData(true)]
    public Task GoingBack_AfterAStopOrACrash_LeavesNoLink(bool crashes) => ObserveAsync(async () =>
    {
        using var plugin = Daemon.Start(
            Topology.Replica(3), Path.Combine(Cluster.Directory, $"plugin-{crashes}.log"), "/usr/bin/python3",
            Repository.Script("tcx_plugin.py"), "next", "pub", "priv", "lo");
        await Eventually.HoldsAsync("the plugin is attached", () => Task.FromResult(plugin.Log.Length > 0));
        (await Cluster.Replica(3).TerminateAsync()).Should().Be(0);
        await StartAsync(Repository.Binary);
        var links = await Task.WhenAll(Directory.GetFiles(Topology.Pins, "*tcx-*", SearchOption.AllDirectories)
            .Select(async pin => (await Command.SucceedAsync("bpftool", "link", "show", "pinned", pin)).Split(':')[0]));
        links.Should().HaveCount(3);
        await using var held = new HeldConnections(TimeSpan.FromMilliseconds(20));
        // After a crash, nothing forwards for a moment while 0.2.0 starts.
        if (crashes)
        {
            Cluster.Replica(3).Kill();
            await StartAsync(Repository.ReleasedBinary);
            await held.OpenAsync(Held, [ClientRequests.EndPoint(3)]);
        }
        else
        {
            await held.OpenAsync(Held, [ClientRequests.EndPoint(3)]);
            (await Cluster.Replica(3).TerminateAsync()).Should().Be(0);
            await StartAsync(Repository.ReleasedBinary);
        }

        foreach (var link in links)
        {
            await Eventually.HoldsAsync(
                $"link {link} is gone", async () => (await Command.RunAsync("bpftool", "link", "show", "id", link)).ExitCode != 0);
        }

        (await NetworkState.OfAsync(Topology.Replica(3))).Text.Should().Contain("gale_tc_private").And.NotContain("gale_tc_claim");
        await held.AnswerAsync(Held);
        (await held.StopAsync()).Where(connection => connection.Failure is not null).Should().BeEmpty();
    });

    private async Task StartAsync(Func<string, string> binary)
    {
        Cluster.Binary = binary;
        Cluster.StartReplica(3);
        await Eventually.HoldsAsync("lb-3 is ready", () => Cluster.Api(3).IsReadyAsync());
    }
}
