using System.Collections.Concurrent;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Soak;

/// <summary>Runs one cluster for each seed, until the time is over. docs/internals/soak.md describes the search.</summary>
/// <remarks>Run only by <c>./build.sh soak</c>, because it uses all lanes.</remarks>
[Trait("Category", "Soak")]
public sealed class SoakTests
{
    private readonly Coverage _coverage = new();
    private readonly ConcurrentQueue<string> _failures = [];
    private int _setUps;

    [RoutingFact]
    public async Task Clients_OfRandomSetUpsUnderRandomEvents_GetWhatTheManualPromises()
    {
        var (without, events) = (Words("GALE_SOAK_WITHOUT"), Words("GALE_SOAK_EVENTS"));
        without.Should().BeSubsetOf(Step.Kinds.Select(kind => $"{kind}"), "GALE_SOAK_WITHOUT lists kinds of events");
        events.Where(word => !word.All(char.IsAsciiDigit)).Should()
            .BeSubsetOf(Step.Kinds.Select(kind => $"{kind}").Append("all"), "--events lists numbers or kinds of events");
        var first = (int)Campaign.Setting("GALE_SOAK_SEED", 1);
        var end = DateTime.UtcNow.AddMinutes(Campaign.Setting("GALE_SOAK_MINUTES", 10));
        var directory = Repository.Scratch("soak");
        var lanes = events is [] ? (int)Campaign.Setting("GALE_E2E_LANES", Math.Min(Environment.ProcessorCount, Lane.Count)) : 1;
        await Task.WhenAll(Enumerable.Range(1, lanes).Select(lane => Task.Run(async () =>
        {
            Lane.Enter(lane);
            do
            {
                var seed = first + Interlocked.Increment(ref _setUps) - 1;
                await RunAsync(directory, seed, Plan.Draw(seed) with
                {
                    IsReleased = Words("GALE_SOAK_RELEASE") is not [],
                    Includes = (number, step) => !without.Contains($"{step.Kind}")
                        && (events is [] ? DateTime.UtcNow < end : events.Intersect(["all", $"{number}", $"{step.Kind}"]).Any()),
                });
            }
            while (events is [] && DateTime.UtcNow < end);
        })));

        await File.WriteAllTextAsync(
            Path.Combine(directory, "summary.txt"),
            $"{_setUps} set-ups from seed {first} on; {_failures.Count} failed\n{_coverage.Report(Path.Combine(directory, "pairs.tsv"))}");
        Assert.True(_failures.IsEmpty, string.Join("\n\n", _failures));
        _coverage.Events.Should().BePositive("a run without a valid event has checked nothing");
        _coverage.Stalled.Should().BeLessThanOrEqualTo(_coverage.Events / 4, "a run on a busy machine has checked little");
    }

    private static string[] Words(string variable) =>
        (Environment.GetEnvironmentVariable(variable) ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries);

    private async Task RunAsync(string directory, int seed, Plan plan)
    {
        try
        {
            await SoakRun.RunAsync(plan, _coverage);
        }
        catch (Exception error)
        {
            _failures.Enqueue($"{error.Message}\nAgain, or with a list of events: sudo ./build.sh soak 20 {seed} --events all");
        }

        if (new FileInfo(Path.Combine(Lane.Directory, "soak", "soak.log")) is { Exists: true } timeline)
        {
            timeline.MoveTo(Path.Combine(directory, $"{plan.Title}.log"));
        }
    }
}
