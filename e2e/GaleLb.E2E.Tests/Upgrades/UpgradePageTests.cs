using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Upgrades;

/// <summary>The test takes minutes, in which a busy machine must not get a node blacklisted: that ends its connections.</summary>
public sealed class UpgradePageFixture : ReleasedClusterFixture
{
    public override bool HasFailover => true;

    protected override ClusterShape Shape => base.Shape with { HasShortTimeouts = false };
}

/// <summary>Runs the commands of docs/operations/upgrade.md with the last release, which only <c>./build.sh upgrade</c> builds.</summary>
[Trait("Category", "Release")]
public sealed class UpgradePageTests(UpgradePageFixture fixture) : UpgradePage(fixture), IClassFixture<UpgradePageFixture>
{
    public static readonly string[] Headings =
    [
        "By hand", "Finishing the upgrade", "Going back", "Going back with a backup", "If the new version refuses the old maps",
    ];

    [RootFact]
    public Task Procedures_TypedAsTheyStand_DoWhatThePageSays() => ObserveAsync(async () =>
    {
        await WaitForVotersAsync();
        await Cluster.Api(1).WriteAsync(HttpMethod.Put, "/api/v1/nodes/node-1/weight", new { weight = 7 });
        var version = await VersionAsync();

        await UnnoticedAsync(async () =>
        {
            await Page.RunAsync("By hand", [1], AllButTheFirst);
            await ShouldStayAtAsync(version);
            await Page.RunLineAsync(2, "galectl block 203.0.113.0/24");
            await Page.RunAsync("Going back", All);
            await ShouldStayAtAsync(version);

            // Nobody holds it again, and the replica on which that was done comes last.
            await Page.RunBlockAsync("By hand", 1, All.Reverse());
            await ShouldStayAtAsync(version);
        });
        await Page.RunLineAsync(3, $"galectl status # → pinned at state version {version}");
        var decisions = await DecisionsAsync(1);

        await UnnoticedAsync(() => Page.RunAsync("Finishing the upgrade", [2]));
        (await VersionAsync()).Should().BeGreaterThan(version);
        await InterruptedAsync(() => Page.RunAsync("If the new version refuses the old maps", [3]));

        await InterruptedAsync(() => Page.RunAsync("Going back with a backup", All, [1], All));
        await WaitForVotersAsync();
        await WaitForDecisionsAsync(decisions);
        await ShouldStayAtAsync(version);
    });
}

/// <summary>Base of tests that follow docs/operations/upgrade.md.</summary>
public abstract class UpgradePage(ClusterFixture fixture) : ManualPageTests(fixture)
{
    public const string Name = "upgrade.md";

    protected ManualPage Page => field ??= new(Name, Cluster);

    protected async Task<int> VersionAsync() => (await Cluster.Api(1).GetAsync("/api/v1/state")).GetProperty("state_version").GetInt32();

    /// <summary>A leader raises the version in its first round, so a change of leader would show it.</summary>
    protected async Task ShouldStayAtAsync(int version)
    {
        await WaitForVotersAsync();
        await Page.RunLineAsync(1, "galectl cluster transfer # → transferred");
        await Cluster.WaitForHeartbeatsAsync(All);
        await Eventually.HoldsAsync("the replicas have the same state", async () =>
            (await Task.WhenAll(All.Select(replica => Cluster.Api(replica).GetAsync("/api/v1/state"))))
                .Select(state => state.GetProperty("state_digest").GetString()).Distinct().Count() == 1);
        (await VersionAsync()).Should().Be(version);
    }
}
