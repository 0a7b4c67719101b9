using System.Net;
using System.Text;
using GaleLb.LoadBalancer.Documents;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.State.Addresses;
using GaleLb.State.Events;
using static GaleLb.LoadBalancer.Rest.Prometheus.Metrics;

namespace GaleLb.LoadBalancer.Rest.Prometheus;

/// <summary>Writes the metrics by which alerts name a node, or a replica of a floating address.</summary>
internal static class AlertMetrics
{
    private const int NodeSeriesMax = 20;

    /// <summary>The order is fixed, so that all replicas name the same nodes in each scrape.</summary>
    public static void WriteNodes(StringBuilder text, IEnumerable<VisibleFinding> findings)
    {
        const string Name = "galelb_node_findings";
        Header(text, Name, "gauge", $"The outages and risks of galelb_health_findings that have a node; at most {NodeSeriesMax} series.");
        IEnumerable<KeyValuePair<(Severity Severity, FindingKey Finding), int>> counts = findings
            .Where(finding => finding.Severity != Severity.Note && finding.Key.Node.Length > 0)
            .CountBy(finding => (finding.Severity, Finding: finding.Key with { Replica = "" }))
            .OrderByDescending(series => series.Key.Severity == Severity.Outage)
            .ThenBy(series => series.Key.Finding.ToString(), StringComparer.Ordinal);
        foreach (((Severity severity, FindingKey key), int count) in counts.Take(NodeSeriesMax))
        {
            string labels = $"severity=\"{StateDocuments.Word(severity)}\",code=\"{Escape(key.Code)}\",service=\"{Escape(key.Service)}\"";
            Sample(text, Name, $"{labels},subject=\"{Escape(key.Subject)}\",node=\"{Escape(key.Node)}\"", count);
        }
    }

    /// <summary>A holder that fails its checks is left out, because its finding already raises an alert.</summary>
    public static void WritePreferred(StringBuilder text, IEnumerable<VisibleFinding> findings, IEnumerable<FloatingDefinition> sections)
    {
        const string Name = "galelb_floating_preferred_failing";
        Header(text, Name, "gauge", "1 while a standby in prefer reports failed checks. The address is the first one of the section.");
        HashSet<(string Section, IPAddress Replica)> failing = [];
        foreach (FindingKey key in findings.Select(finding => finding.Key))
        {
            if (key.Code == FindingCode.FloatingStandbyFails && IPEndPoint.TryParse(key.Replica, out IPEndPoint? endpoint))
                failing.Add((key.Subject, endpoint.Address));
        }

        foreach (FloatingDefinition section in sections)
        {
            string labels = $"floating=\"{Escape(section.Name)}\",address=\"{section.Addresses[0]}\"";
            foreach (IPAddress replica in section.Prefer.Distinct())
                Sample(text, Name, $"{labels},replica=\"{replica}\"", failing.Contains((section.Name, replica)) ? 1 : 0);
        }
    }
}
