using System.Text.Json.Nodes;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>Lets promtool evaluate a file of alert rules, as if the replicas gave the same metrics for ten minutes.</summary>
public sealed class AlertRules(string file)
{
    private const int Minutes = 10;

    private static string Promtool =>
        Path.Combine(Repository.Root, ".build/promtool/promtool") is var unpacked && File.Exists(unpacked) ? unpacked : "promtool";

    /// <summary>Asserts that exactly these alerts fire.</summary>
    /// <param name="scrapes">The metrics of each replica; null if it gives none.</param>
    public async Task ShouldFireAsync(IReadOnlyList<string?> scrapes, params string[] alerts)
    {
        JsonObject expectation = new()
        {
            ["expr"] = "group by (alertname) (ALERTS{alertstate=\"firing\"})",
            ["eval_time"] = $"{Minutes}m",
            ["exp_samples"] = new JsonArray(
                [.. alerts.Select(alert => new JsonObject { ["labels"] = $"{{alertname=\"{alert}\"}}", ["value"] = 1 })]),
        };
        JsonObject test = new()
        {
            ["interval"] = "1m",
            ["input_series"] = new JsonArray([.. scrapes.SelectMany((metrics, index) => SeriesOf(metrics, $"lb-{index + 1}"))]),
            ["promql_expr_test"] = new JsonArray(expectation),
        };
        // JSON is YAML too.
        var cases = Path.ChangeExtension(file, "test.yml");
        await File.WriteAllTextAsync(cases, $"{new JsonObject { ["rule_files"] = new JsonArray(file), ["tests"] = new JsonArray(test) }}");
        var result = await Command.RunAsync(Promtool, "test", "rules", cases);
        result.ExitCode.Should().Be(0, "{0}", result);
    }

    /// <summary>Adds the labels and the metric "up", as Prometheus does with the job in docs/operations/monitoring.md.</summary>
    private static IEnumerable<JsonObject> SeriesOf(string? metrics, string instance)
    {
        var target = $"job=\"gale-lb\",instance=\"{instance}\"";
        var lines = (metrics ?? "").Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(line => line[0] != '#');
        foreach (var line in lines.Append(metrics is null ? "up 0" : "up 1"))
        {
            var (series, value) = (line[..line.LastIndexOf(' ')], line[(line.LastIndexOf(' ') + 1)..]);
            yield return new()
            {
                ["series"] = series.EndsWith('}') ? $"{series[..^1]},{target}}}" : $"{series}{{{target}}}",
                ["values"] = string.Join(' ', Enumerable.Repeat(value, Minutes + 1)),
            };
        }
    }
}
