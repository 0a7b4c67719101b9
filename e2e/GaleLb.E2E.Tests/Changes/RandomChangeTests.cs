using System.Diagnostics;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Changes;

/// <summary>Makes random valid changes. No connection may end unless a dry run has announced it, and no new one may fail.</summary>
/// <remarks>Run only by <c>./build.sh soak</c>, which sets GALE_SOAK_MINUTES and GALE_SOAK_SEED.</remarks>
[Trait("Category", "Soak")]
public sealed class RandomChangeTests(ChangeFixture fixture) : ClusterTests(fixture), IClassFixture<ChangeFixture>
{
    private readonly ChangeFixture _fixture = fixture;

    [RootFact]
    public Task Changes_InRandomOrder_EndOnlyAnnouncedConnections() => ObserveAsync(async () =>
    {
        var seed = (int)Campaign.Setting("GALE_SOAK_SEED", 1);
        var time = TimeSpan.FromMinutes(Campaign.Setting("GALE_SOAK_MINUTES", 10));
        var without = (Environment.GetEnvironmentVariable("GALE_SOAK_WITHOUT") ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries)
            .Select(Enum.Parse<ChangeKind>).ToList();
        using var run = new ChangeRun(_fixture);
        await run.RunAsync(
            $"seed {seed}{string.Concat(without.Select(kind => $", without {kind}"))}",
            Draw(new Random(seed), time).Where(change => !without.Contains(change.Kind) && run.Allows(change)));
    });

    private static IEnumerable<Change> Draw(Random random, TimeSpan time)
    {
        var watch = Stopwatch.StartNew();
        while (watch.Elapsed < time)
        {
            yield return Change.Draw(random);
        }
    }
}
