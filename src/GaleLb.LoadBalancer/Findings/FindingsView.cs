using System.Collections.Immutable;
using System.Net;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Paths;
using GaleLb.Platform;
using GaleLb.State.Events;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>The findings and verdicts of one replica.</summary>
/// <param name="Replica">Its address.</param>
/// <param name="Omitted">The number of its findings beyond the checks that did not fit.</param>
internal sealed record ReplicaFindings(
    string Replica, bool Forwards, ImmutableArray<Finding> Findings, int Omitted, ImmutableArray<PathVerdict> Verdicts)
{
    public MemberId Member { get; init; }

    public int OthersOmitted { get; init; }

    /// <summary>Whether it has the findings of <see cref="FindingScope.Leader"/>.</summary>
    public bool Leads { get; init; }

    /// <summary>The addresses that it holds or announces; null if it has no failover, or does not say.</summary>
    public IReadOnlySet<IPAddress>? Served { get; init; }
}

internal sealed record VisibleFinding(FindingKey Key, string Message, Severity Severity, bool IsBeyondChecks)
{
    /// <inheritdoc cref="Finding.Subjects"/>
    public ImmutableArray<string> Subjects { get; init; } = [];

    public static VisibleFinding Of(Finding finding, string replica) => new(
        new FindingKey(finding.Code, finding.Service, finding.Node, finding.Subject, finding.IsOfCluster ? "" : replica), finding.Message,
        finding.Severity, finding.IsBeyondChecks)
    {
        Subjects = finding.Subjects,
    };
}

/// <summary>What this replica and the other members report, at one moment.</summary>
/// <param name="Visible">The worst come first.</param>
/// <param name="ForwardingMembers">The number of members that forward packets, also of those that cannot be reached.</param>
internal sealed record FindingsView(ImmutableArray<VisibleFinding> Visible, ImmutableArray<ReplicaFindings> Reports, int ForwardingMembers)
{
    public static FindingsView Empty { get; } = new([], [], 0);

    /// <summary>Whether the board has had no round for a long time.</summary>
    public bool IsStale { get; init; }

    public bool HasLeader { get; init; }

    /// <summary>Whether a leader proves that a quorum runs, although fewer replicas have reported. Then calls to others fail.</summary>
    public bool MissesRunningReplicas { get; init; }

    /// <inheritdoc cref="UnservedAddresses.MissesHolder"/>
    public bool MissesHolder { get; init; }

    /// <summary>Whether any service has a node that takes connections.</summary>
    public bool HasNodes { get; init; }

    public bool HasFloating { get; init; }

    /// <summary>Whether an outage has just ended, but this replica sees a further one that is too young to be shown.</summary>
    public bool MayStillFail { get; init; }

    /// <inheritdoc cref="Finding.IsBeyondChecks"/>
    public IEnumerable<VisibleFinding> BeyondChecks =>
        Visible.Where(finding => finding.IsBeyondChecks).OrderBy(finding => finding.Key.ToString(), NaturalOrder.Instance);

    public int Omitted => Reports.Sum(report => report.Omitted);

    public Severity Worst => Visible.IsEmpty ? Severity.Note : Visible[0].Severity;

    /// <summary>One line that says whether clients are served.</summary>
    public string Summary => Worst switch
    {
        Severity.Outage when !HasLeader => $"clients fail, as far as this replica can tell without a leader: {WorstCodes}",
        Severity.Outage => $"clients fail: {WorstCodes}",
        Severity.Risk => $"{Service}; risks: {WorstCodes}",
        _ => Service,
    };

    /// <summary>One line for scripts that read only the warnings of the status.</summary>
    public IEnumerable<string> Warnings => BeyondChecks.Any()
        ? [$"clients fail or would fail; see the findings: {string.Join(", ", Codes(BeyondChecks))}"]
        : [];

    private string WorstCodes => Finding.Some(Codes(Visible.Where(finding => finding.Severity == Worst)));

    private string Service => this switch
    {
        { IsStale: true } => "this replica is too far behind to tell whether clients are served",
        { HasLeader: false } => "this replica has no leader, so it cannot tell whether clients are served",
        { MissesRunningReplicas: true } => "this replica cannot call the others, so it cannot tell whether clients are served",
        { MissesHolder: true } => "the holder of an address sends no reports, so this replica cannot tell whether clients are served",
        { ForwardingMembers: 0 } => "no replica forwards packets",
        { HasNodes: false, HasFloating: true } when Reports.Any(report => report.Served?.Count > 0) => "floating addresses are held",
        { HasNodes: false, HasFloating: true } => "no floating address has a holder yet",
        { HasNodes: false } => "no service has a node for clients",
        { MayStillFail: true } => "clients have just failed, and may still do so",
        _ => "clients are served",
    };

    private static IEnumerable<string> Codes(IEnumerable<VisibleFinding> findings) =>
        findings.Select(finding => finding.Key.Code).Distinct().Order(StringComparer.Ordinal);
}
