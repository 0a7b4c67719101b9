using GaleLb.E2E.Tests.Harness;
using GaleLb.E2E.Tests.Manual;

namespace GaleLb.E2E.Tests.Upgrades;

public sealed class ReleasedGalectlFixture : HelpExampleFixture
{
    protected override ClusterShape Shape => base.Shape with { StartsReleased = true, HasShortTimeouts = false };
}

/// <summary>Operators may still have the galectl of the last release when the cluster has finished its upgrade.</summary>
/// <remarks>As <see cref="UpgradeTests"/>.</remarks>
[Trait("Category", "Release")]
[Trait("Replicas", "3")]
public sealed class ReleasedGalectlTests(ReleasedGalectlFixture fixture) : HelpExamples(fixture), IClassFixture<ReleasedGalectlFixture>
{
    /// <summary>These commands call no replica, but read its data directory. That needs the replica's own release.</summary>
    private static readonly string[] Offline = ["replay", "export"];

    private static string Galectl => Repository.ReleasedBinary("galectl");

    [RootFact]
    public Task Examples_OfTheLastRelease_SucceedAfterTheUpgrade() => ObserveAsync(async () =>
    {
        // The examples restore this file.
        var before = await BackUpAsync("gale-lb.backup");
        before.ExitCode.Should().Be(0, "{0}", before);

        await Cluster.FinishUpgradeAsync();

        await ShouldBackUpAsync();
        await ShouldReadNewKeysAsync();
        var examples = (await Repository.ReadReleasedAsync(Source)).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        await ShouldSucceedAsync(Galectl, [.. examples.Where(example => !Offline.Append("backup").Contains(example.Split(' ')[1]))]);
    });

    private async Task ShouldBackUpAsync()
    {
        var after = await BackUpAsync("after.backup");
        (after.ExitCode, File.Exists(PathOf("after.backup"))).Should().Be((0, true), "{0}", after);
    }

    private async Task ShouldReadNewKeysAsync()
    {
        await Command.SucceedAsync(Galectl, "key", "create", PathOf("former.key"));
        await Command.SucceedAsync(Repository.Binary("galectl"), "key", "upgrade", PathOf("former.key"));
        foreach (var key in new[] { Cluster.Key.KeyFile, PathOf("former.key") })
        {
            var shown = await Command.SucceedAsync(Repository.Binary("galectl"), "key", "show", key);
            (await Command.SucceedAsync(Galectl, "key", "show", key)).Should().StartWith(shown.Split('\n')[0]);
        }
    }

    private Task<CommandResult> BackUpAsync(string name) => Command.InAsync(Topology.Replica(1), Galectl, "backup", PathOf(name));
}
