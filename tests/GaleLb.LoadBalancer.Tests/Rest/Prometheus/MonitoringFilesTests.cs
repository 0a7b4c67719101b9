using System.Text.RegularExpressions;
using GaleLb.DataPlane.Tracing;
using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Rest.Prometheus;

/// <summary>Tests the alert rules and the Grafana dashboard in configs/monitoring.</summary>
public sealed partial class MonitoringFilesTests
{
    private static readonly string Folder = Path.Combine(Architecture.Tests.Repository.Root, "configs/monitoring");
    private static readonly string Cases = Path.Combine(Architecture.Tests.Repository.Root, "tests/alerts");

    [Theory]
    [InlineData("alerts.yml")]
    [InlineData("grafana.json")]
    public async Task Metrics_ThatAFileNames_AreExported(string file)
    {
        string text = await File.ReadAllTextAsync(Path.Combine(Folder, file));
        string[] metrics = [.. MetricName().Matches(text).Select(match => match.Value).Distinct()];
        string[] reasons = [.. Reason().Matches(text).Select(match => match.Value).Distinct()];

        metrics.Should().HaveCountGreaterThan(15).And.BeSubsetOf(MetricsTests.Promised.Select(promised => promised.Split(' ')[0]));
        reasons.Should().BeSubsetOf(PacketFilter.AllReasons);
    }

    [ToolFact("promtool")]
    [Trait("Category", "Extended")]
    public async Task Alerts_FireForTheirCausesAlone()
    {
        (int exitCode, string output) = await ToolFactAttribute.RunAsync(
            "promtool", "test", "rules", Path.Combine(Cases, "alerts.test.yml"), Path.Combine(Cases, "alerts-day.test.yml"));

        exitCode.Should().Be(0, output);
    }

    [GeneratedRegex(@"\b(galelb|process|dotnet)_[a-z_]+", RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex MetricName();

    [GeneratedRegex(@"\bdrop_[a-z_]+", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Reason();
}
