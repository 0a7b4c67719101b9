using System.Text.Json;
using System.Text.Json.Serialization;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Partitions;

/// <summary>Tries sets of failed links on several clusters side by side. docs/internals/partitions.md describes the suite.</summary>
/// <remarks>Run only by <c>./build.sh partitions</c>, because it uses all lanes and asserts durations.</remarks>
[Trait("Category", "Partitions")]
public sealed class PartitionTests
{
    /// <summary>A cluster must be in its first state during so many requests before its links fail.</summary>
    private const int FirstRequests = 50;

    /// <summary>More clusters can overload a small machine.</summary>
    private static readonly int UsualLanes = Math.Min(3 * Environment.ProcessorCount, 8);

    private static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.SnakeCaseLower) },
    };

    private readonly List<FaultSet> _waiting = [];
    private readonly List<SetResult> _results = [];
    private readonly LaneTurns _turns = new();
    private readonly string _directory = Repository.Scratch("partitions");

    [RoutingFact]
    public async Task Clients_WhileSetsOfLinksAreDown_AreServedWheneverABalancerCould()
    {
        var sets = FaultSets.Select(
            (Environment.GetEnvironmentVariable("GALE_PARTITIONS") ?? "").Split(' ', StringSplitOptions.RemoveEmptyEntries));
        _waiting.AddRange(sets);
        var lanes = Math.Min(sets.Count, (int)Campaign.Setting("GALE_E2E_LANES", UsualLanes));

        await Task.WhenAll(Enumerable.Range(0, lanes).Select(lane => Task.Run(async () =>
        {
            Lane.Enter(lane + 1);
            var variant = sets[lane * sets.Count / lanes].Variant;
            PartitionSite? site = null;
            try
            {
                while (Take(variant, orAnother: true) is { } first)
                {
                    (var former, site) = (site, null);
                    site = await _turns.ChangeAsync(() => ReplaceAsync(former, first));
                    await (site is null ? Task.CompletedTask : UseClusterAsync(site, first));
                }
            }
            finally
            {
                await _turns.ChangeAsync(() => ReplaceAsync(site, first: null));
            }
        })));

        var summary = string.Join('\n', [
            $"{_results.Count(result => result.Problems is [])} of {sets.Count} sets passed",
            .. Enum.GetValues<Breach>().Select(kind => Summarize(kind, sets)),
        ]);
        await File.AppendAllTextAsync(Path.Combine(_directory, "results.txt"), $"\n{summary}\n");
        Assert.True(_results.Count(result => result.Problems is []) == sets.Count, summary);
    }

    private async Task<SetResult> TryAsync(PartitionSite site, FaultSet set, bool isFirst)
    {
        var result = new SetResult(set, Seen: null, []);
        try
        {
            if (isFirst)
            {
                await site.WaitForFirstStateAsync(FirstRequests);
            }

            result = SetResult.Of(set, await _turns.WatchAsync(() => Observation.WatchAsync(site, set)));
            if (result.Problems is not [])
            {
                result = result with { Kept = await site.KeepAsync(set, new InvalidOperationException(Describe(result))) };
            }

            await site.ApplyAsync(set with { Name = "none" });
            await site.WaitForFirstStateAsync(FirstRequests);
            return result;
        }
        catch (Exception error)
        {
            result = result with { Problems = [.. result.Problems, new(Breach.Error, error.Message)] };
            return result with { Kept = await site.KeepAsync(set, new InvalidOperationException(Describe(result), error)) };
        }
    }

    private static string Describe(SetResult result) => result.Seen is { } seen
        ? $"{result}\nThe fault began at {seen.Began:O}.{string.Concat(seen.Moves.Select(move => $"\n{move.At,5:0.0} s: {move.To}"))}\n"
            + $"The last failed requests:\n{string.Join('\n', seen.LastErrors)}\n"
        : $"{result}";

    /// <summary>Stops the lane's cluster, and starts one for a set. Returns null if there is no set, or the start has failed.</summary>
    private async Task<PartitionSite?> ReplaceAsync(PartitionSite? former, FaultSet? first)
    {
        await (former?.DisposeAsync() ?? ValueTask.CompletedTask);
        if (first is null)
        {
            return null;
        }

        try
        {
            return await PartitionSite.StartAsync(first.Variant);
        }
        catch (Exception error)
        {
            Record(new(first, Seen: null, [new(Breach.Error, $"the cluster did not start: {error.Message}")]));
            return null;
        }
    }

    /// <summary>Tries sets of a cluster's variant until none is left or it does not recover.</summary>
    private async Task UseClusterAsync(PartitionSite site, FaultSet first)
    {
        List<string> before = [];
        for (var set = first; set is not null; set = Take(set.Variant, orAnother: false))
        {
            var result = await TryAsync(site, set, isFirst: before is []);
            Record(result with { After = [.. before] });
            before.Add(set.Name);
            if (result.Problems.Any(problem => problem.Kind == Breach.Error))
            {
                return;
            }
        }
    }

    /// <summary>Takes the next set of a variant, or else one of the variant with the most sets left; null if there is none.</summary>
    private FaultSet? Take(Variant variant, bool orAnother)
    {
        lock (_waiting)
        {
            var next = _waiting.Find(set => set.Variant == variant)
                ?? _waiting.Where(_ => orAnother).GroupBy(set => set.Variant).MaxBy(sets => sets.Count())?.First();
            _waiting.RemoveAll(set => set == next);
            return next;
        }
    }

    /// <summary>Writes both files after each set, so that an interrupted run leaves its results.</summary>
    private void Record(SetResult result)
    {
        lock (_results)
        {
            _results.Add(result);
            File.AppendAllText(Path.Combine(_directory, "results.txt"), $"{result}\n");
            File.WriteAllText(Path.Combine(_directory, "results.json"), JsonSerializer.Serialize(_results, Json));
        }
    }

    private string Summarize(Breach kind, List<FaultSet> sets)
    {
        var failed = sets.FindAll(set => _results.Exists(result => result.Faults == set && result.Problems.Any(one => one.Kind == kind)));
        return $"{kind}: {failed.Count}{string.Concat(failed.Select(set => $" {set}"))}";
    }
}
