using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Dashboard;

/// <summary>Takes the pictures in docs/images from the demo: <c>sudo ./build.sh e2e Category=Pictures</c>.</summary>
[Trait("Category", "Pictures")]
public sealed class DashboardPictureTests
{
    /// <summary>How long the demo runs before the pictures. The charts show five minutes.</summary>
    private static readonly TimeSpan Recording = TimeSpan.FromSeconds(Campaign.Setting("GALE_E2E_PICTURE_SECONDS", 310));

    [BrowserFact]
    public async Task Pictures_OfALostNode_AreWritten()
    {
        var work = Repository.Scratch(Path.Combine(Lane.Directory, "pictures"));
        string[] command =
        [
            $"GALE_DEMO_PREFIX={Topology.Prefix}", $"GALE_DEMO_DIRECTORY={work}", "GALE_DEMO_LISTEN=127.0.0.1:0",
            Repository.Script("demo.sh"),
        ];
        using var demo = Daemon.Start(Path.Combine(work, "demo.log"), "env", [.. command, "--no-faults"]);
        try
        {
            await Eventually.HoldsAsync("the demo has started or failed", () =>
                Task.FromResult(!demo.IsRunning || demo.Log.Contains("Left running", StringComparison.Ordinal)));
            demo.IsRunning.Should().BeTrue("{0}", demo.Log);

            await Task.Delay(Recording * 0.75);
            await Command.SucceedAsync("env", [.. command, "kill", "2"]);
            await Task.Delay(Recording * 0.25);

            await TakePicturesAsync(new Uri(await File.ReadAllTextAsync($"{work}/demo/dashboard")));
        }
        finally
        {
            await demo.TerminateAsync();
        }
    }

    private static async Task TakePicturesAsync(Uri dashboard)
    {
        await using var browser = await Browser.StartAsync();
        await using var light = await browser.OpenAsync(dashboard, height: 1200);
        await light.SeesAsync("node_failed, node node-2", ".findings");
        await light.SeesAsync("through all 3 replicas", "h2");
        await light.PictureAsync(Picture("overview"), Repository.Version, "table");

        await using var dark = await browser.OpenAsync(dashboard, height: 1200, isDark: true);
        await dark.GoAsync("Events");
        await dark.ClickAsync("node down node-2", "[role=row] a");
        await dark.PictureAsync(Picture("events"), "of new connections", ".inspector");
        light.Errors.Concat(dark.Errors).Should().BeEmpty();
    }

    private static string Picture(string view) => Path.Combine(Repository.Root, "docs", "images", $"dashboard-{view}.png");
}
