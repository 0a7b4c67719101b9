using GaleLb.Api;
using GaleLb.Cli.Output;

namespace GaleLb.Cli.Commands;

/// <summary>Describes findings. Those that differ only in node or replica share a line.</summary>
internal static class FindingText
{
    private const int NamesMax = 5;

    public static Tone ToneOf(string severity) => severity switch
    {
        "ok" => Tone.Good,
        "note" => Tone.Plain,
        "outage" => Tone.Bad,
        _ => Tone.Attention,
    };

    /// <summary>Labels each line as a warning or a note.</summary>
    public static IEnumerable<(string Label, string Text, Tone Tone)> LabeledLines(HealthDocument health) =>
        Lines(health).Select(line => line.Severity == "note"
            ? ("note", line.Text, Tone.Plain)
            : ("warning", $"{line.Severity}: {line.Text}", ToneOf(line.Severity)));

    public static IEnumerable<(string Severity, string Text)> Lines(HealthDocument health)
    {
        IEnumerable<(string Key, string line)> listed =
            health.Findings.GroupBy(finding => finding.Severity).SelectMany(Lines, (same, line) => (same.Key, line));
        return listed.Concat(Rest(health.FindingsOmitted).Select(line => ("note", line)));
    }

    /// <summary>Each replica of a line has the finding for each of its nodes.</summary>
    public static IEnumerable<string> Lines(IEnumerable<FindingDocument> findings) => findings
        .GroupBy(finding => finding with { Replica = null, Subjects = null, Mentions = null }, finding => finding.Replica)
        .GroupBy(replicas => (Finding: replicas.Key with { Node = null }, Replicas: Names("replica", replicas)), same => same.Key.Node)
        .Select(nodes => Line(nodes.Key.Finding, Names("node", nodes), nodes.Key.Replicas));

    private static string[] Rest(int omitted) => omitted > 0 ? [$"further findings that are not shown: {omitted}"] : [];

    private static string Line(FindingDocument finding, string? nodes, string? replicas)
    {
        string?[] parts = [finding.Code, Names("service", [finding.Service]), nodes, finding.Subject, replicas];
        return $"{string.Join(", ", parts.OfType<string>())}: {finding.Message}".ReplaceLineEndings(" ");
    }

    private static string? Names(string kind, IEnumerable<string?> values)
    {
        string[] names = [.. values.OfType<string>()];
        return names.Length switch
        {
            0 => null,
            1 => $"{kind} {names[0]}",
            <= NamesMax => $"{kind}s {string.Join(' ', names)}",
            _ => $"{kind}s {string.Join(' ', names[..NamesMax])} and {names.Length - NamesMax} more",
        };
    }
}
