using System.Net;
using System.Text;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Paths;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Log;
using Google.Protobuf;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>The findings and verdicts of a replica as a part of its introduction.</summary>
internal static class FindingCodec
{
    public const int FindingsMax = 100;
    public const int VerdictsMax = 1024;

    public static FindingReport Write(ReplicaFindings report)
    {
        IEnumerable<ReportedFinding> beyondChecks = report.Findings.Where(f => f.IsBeyondChecks).Select(Write);
        IEnumerable<ReportedFinding> others = report.Findings.Where(f => !f.IsBeyondChecks).Select(Write);
        return new()
        {
            ForwardsNothing = !report.Forwards,
            Omitted = report.Omitted,
            OthersOmitted = report.OthersOmitted,
            Leads = report.Leads,
            Served = report.Served is { } served ? new() { Addresses = { served.Select(Write) } } : null,
            Findings = { beyondChecks },
            Others = { others },
            Verdicts = { report.Verdicts.Select(v => new ReportedVerdict { Service = v.Service, Node = v.Node, State = (uint)v.State }) },
        };
    }

    public static ReplicaFindings Read(Introduction introduction)
    {
        FindingReport report = introduction.Fitness?.Findings ?? new FindingReport();
        IEnumerable<Finding> beyondChecks = report.Findings.Take(FindingsMax).Select(f => Read(f, isBeyondChecks: true));
        IEnumerable<Finding> findings = beyondChecks.Concat(report.Others.Take(FindingsMax).Select(f => Read(f, isBeyondChecks: false)));
        IEnumerable<PathVerdict> verdicts =
            report.Verdicts.Take(VerdictsMax).Select(v => new PathVerdict(v.Service, v.Node, (PathState)v.State));
        return new ReplicaFindings(
            introduction.Address, Forwards(introduction), [.. findings], report.Omitted, [.. verdicts])
        {
            Member = new MemberId(introduction.MemberId),
            OthersOmitted = report.OthersOmitted,
            Leads = report.Leads,
            Served = report.Served?.Addresses.Where(bytes => bytes.Length is 4 or 16).Select(b => new IPAddress(b.Span)).ToHashSet(),
        };
    }

    /// <summary>A member forwards packets unless it has said otherwise.</summary>
    public static bool Forwards(Introduction? introduction) =>
        introduction is not ({ Witness: true } or { Fitness.Findings.ForwardsNothing: true });

    /// <summary>Shortens the texts to what the log accepts. They can come from nodes and controllers.</summary>
    public static Finding Fit(Finding finding) => finding with
    {
        Code = Fit(finding.Code),
        Service = Fit(finding.Service),
        Node = Fit(finding.Node),
        Subject = Fit(finding.Subject),
        Message = Fit(finding.Message),
    };

    private static ByteString Write(IPAddress address) => ByteString.CopyFrom(address.GetAddressBytes());

    private static ReportedFinding Write(Finding f) => new()
    {
        Code = f.Code,
        Severity = (uint)f.Severity,
        Service = f.Service,
        Node = f.Node,
        Subject = f.Subject,
        Subjects = { f.Subjects },
        Message = f.Message,
        OfCluster = f.IsOfCluster,
        OfProbe = f.IsOfProbe,
    };

    private static Finding Read(ReportedFinding f, bool isBeyondChecks) => Fit(new Finding(f.Code, f.Message)
    {
        Severity = Enum.IsDefined((Severity)f.Severity) ? (Severity)f.Severity : FindingCode.KindOf(f.Code).Severity,
        IsBeyondChecks = isBeyondChecks,
        Service = f.Service,
        Node = f.Node,
        Subject = f.Subject,
        Subjects = f.Subjects.Count == 0 ? [] : [.. f.Subjects],
        IsOfCluster = f.OfCluster,
        IsOfProbe = f.OfProbe,
    });

    private static string Fit(string text)
    {
        string cut = text.Length <= NameRules.TextMax ? text : string.Concat(text.AsSpan(0, NameRules.TextMax - 1), "…");
        // The conversion replaces halves of surrogate pairs.
        return Ascii.IsValid(cut) ? cut : Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(cut));
    }
}
