using GaleLb.Api;
using GaleLb.LoadBalancer.Documents;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;

namespace GaleLb.LoadBalancer.Rest.Responses;

/// <summary>Converts findings to JSON documents.</summary>
internal static class FindingDocuments
{
    public static FindingDocument[] OfService(FindingsView view, string service) =>
        [.. view.BeyondChecks.Where(finding => finding.Key.Service == service).Select(Of)];

    public static HealthDocument Health(FindingsView view) => new()
    {
        State = view switch
        {
            { Worst: not Severity.Note } => StateDocuments.Word(view.Worst),
            { HasLeader: true, IsStale: false, MissesRunningReplicas: false, MissesHolder: false } => "ok",
            _ => "unknown",
        },
        Summary = view.Summary,
        Findings = [.. view.Visible.Select(Of)],
        FindingsOmitted = view.Reports.Sum(report => report.Omitted + report.OthersOmitted),
    };

    public static FindingDocument Of(VisibleFinding finding) => new()
    {
        Code = finding.Key.Code,
        Severity = StateDocuments.Word(finding.Severity),
        Service = OrNull(finding.Key.Service),
        Node = OrNull(finding.Key.Node),
        Replica = OrNull(finding.Key.Replica),
        Subject = OrNull(finding.Key.Subject),
        Subjects = finding.Subjects.IsEmpty ? null : finding.Subjects.ToArray(),
        Message = finding.Message,
        Mentions = Mentions.In(finding.Message),
    };

    private static string? OrNull(string text) => text.Length == 0 ? null : text;
}
