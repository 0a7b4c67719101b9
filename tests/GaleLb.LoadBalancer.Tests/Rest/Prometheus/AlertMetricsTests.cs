using System.Net;
using System.Text;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Rest.Prometheus;
using GaleLb.State.Addresses;

namespace GaleLb.LoadBalancer.Tests.Rest.Prometheus;

public sealed class AlertMetricsTests
{
    private readonly StringBuilder _text = new();

    [Fact]
    public void WriteNodes_FindingsOfSeveralReplicas_ShareASeries()
    {
        AlertMetrics.WriteNodes(
            _text, [OfNode("a", Severity.Risk), OfNode("a", Severity.Risk, "r2"), OfNode("b", Severity.Note), OfNode("", Severity.Risk)]);

        Samples().Should().Equal("""galelb_node_findings{severity="risk",code="node_silent",service="web",subject="",node="a"} 2""");
    }

    [Fact]
    public void WriteNodes_ManyNodes_NamesOutagesFirstAndEndsAtTheLimit()
    {
        IEnumerable<VisibleFinding> risks = Enumerable.Range(0, 500).Select(n => OfNode($"n{999 - n}", Severity.Risk));

        AlertMetrics.WriteNodes(_text, risks.Append(OfNode("z", Severity.Outage)));

        Samples().Should().HaveCount(20);
        Samples()[0].Should().Contain("node=\"z\"");
        Samples()[1].Should().Contain("node=\"n500\"");
    }

    [Fact]
    public void WritePreferred_FailingStandbys_CountOnlyWhereTheyArePreferred()
    {
        FloatingDefinition front = new("front", [IPAddress.Parse("192.0.2.9")])
        {
            Prefer = [IPAddress.Parse("fd00::1"), IPAddress.Parse("fd00::2")],
        };
        VisibleFinding[] findings =
            [OfStandby("front", "[fd00::1]:9090"), OfStandby("other", "[fd00::2]:9090"), OfStandby("front", "[fd00::3]:9090")];

        AlertMetrics.WritePreferred(_text, findings, [front]);

        Samples().Should().Equal(
            """galelb_floating_preferred_failing{floating="front",address="192.0.2.9",replica="fd00::1"} 1""",
            """galelb_floating_preferred_failing{floating="front",address="192.0.2.9",replica="fd00::2"} 0""");
    }

    private static VisibleFinding OfNode(string node, Severity severity, string replica = "r1") =>
        new(new("node_silent", "web", node, "", replica), "", severity, IsBeyondChecks: true);

    private static VisibleFinding OfStandby(string section, string replica) =>
        new(new(FindingCode.FloatingStandbyFails, "", "", section, replica), "", Severity.Note, IsBeyondChecks: false);

    private string[] Samples() => [.. _text.ToString().Split('\n').Where(line => line.StartsWith("galelb_", StringComparison.Ordinal))];
}
