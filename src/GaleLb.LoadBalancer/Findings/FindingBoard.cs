using System.Collections.Immutable;
using System.Net;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Platform;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Events;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>Collects the findings of this replica, and reads those of the other members from their introductions.</summary>
/// <remarks>
/// Only a round writes report and view, and it replaces each as a whole, so any thread may read them. A follower's report never has
/// findings of the leader's scope.
/// </remarks>
/// <param name="address">The address of this replica.</param>
/// <param name="forwards">Whether this replica forwards packets.</param>
/// <param name="readServed">Returns the addresses that this replica holds, or that routers know of; null if addresses do not move.</param>
internal sealed class FindingBoard(
    string address, bool forwards, ILeadership replica, IStateSource store, PeerNetwork network, FindingSources sources,
    LatestPaths paths, Func<IEnumerable<IPAddress>>? readServed, LatestFindings latest, TimeProvider time, ILogger<FindingBoard> log)
    : PeriodicWork(TimeSpan.FromSeconds(1), time, log)
{
    /// <summary>When one outage turns into another, as when suspect nodes leave, its finding follows within this time.</summary>
    private static readonly TimeSpan GapMax = TimeSpan.FromSeconds(5);

    private readonly LastingFindings _lasting = new(time);
    private readonly FindingLog _changes = new(time, log);
    private volatile FindingReport? _report;
    private long? _outageAt;

    /// <summary>What this replica sends to the others; null before the first round.</summary>
    public FindingReport? Report => _report;

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        ReplicaStatus status = replica.Status;
        MemberId[] members = [.. status.Membership.Members.Where(m => !m.Vacant && m.Id != status.Self).Select(m => m.Id)];
        ReplicaFindings[] others =
            [.. PeerReports.Read(network).Where(report => members.Contains(new MemberId(report.MemberId))).Select(FindingCodec.Read)];
        PathVerdict[] verdicts = [.. paths.Verdicts];
        HashSet<PathVerdict> refuted = [.. others.SelectMany(o => o.Verdicts).Concat(verdicts).Where(v => v.State == PathState.Refuted)];
        (ClusterState state, bool leads) = (store.State, replica.IsLeading);
        IReadOnlySet<IPAddress>? served = readServed?.Invoke().ToHashSet();
        ClientImpact impact = new(state, status.Self, forwards, served);
        bool followsReport = !leads && others.Any(other => other.Leads);
        // Followers time the leader's findings too, so that an election interrupts none.
        Finding[] present = [.. AskSources(stop)];
        Finding[] all = Describe(_lasting.Of(present).Where(IsRelevant), impact);
        ILookup<bool, Finding> isBeyond = all.ToLookup(finding => finding.IsBeyondChecks);
        ReplicaFindings own = new(address, forwards, [.. isBeyond.SelectMany(SelectFairly)], Excess(true), SelectDecisive(verdicts))
        {
            Member = status.Self,
            OthersOmitted = Excess(false),
            Leads = leads,
            Served = served,
        };

        // All replicas use the same order, so that they show the same messages for a finding of the cluster.
        ImmutableArray<ReplicaFindings> reports = [.. others.Append(own).OrderBy(report => report.Replica, StringComparer.Ordinal)];
        ImmutableArray<VisibleFinding> visible = Merge(reports, refuted);
        int forwarding = members.Count(id => FindingCodec.Forwards(network.Directory.Find(id)?.Introduction)) + (forwards ? 1 : 0);
        _report = FindingCodec.Write(leads ? own : own with { Findings = own.Findings.RemoveAll(IsOfLeader) });
        FindingsView view = new(visible, reports, forwarding)
        {
            HasLeader = status.LeaderContact,
            MissesRunningReplicas = status.LeaderContact && reports.Length < status.Membership.Quorum,
            MissesHolder = UnservedAddresses.MissesHolder(state, reports),
            HasNodes = state.Services.Values.Any(service => service.Input.Nodes > 0),
            HasFloating = !state.Floating.IsEmpty,
            MayStillFail = _outageAt is { } at && Time.GetElapsedTime(at) < GapMax
                && Array.Exists(present, finding => impact.Weigh(finding).Severity == Severity.Outage),
        };
        if (view.Worst == Severity.Outage)
            _outageAt = Time.GetTimestamp();
        latest.Publish(view);
        _changes.Write(view.Visible.Where(f => f.Key.Replica.Length == 0 || f.Key.Replica == address), all.Select(KeyOf));
        return ValueTask.CompletedTask;

        int Excess(bool beyondChecks) => Math.Max(0, isBeyond[beyondChecks].Count() - FindingCodec.FindingsMax);

        bool IsRelevant(Finding finding) => IsVisible(finding, refuted) && !(followsReport && IsOfLeader(finding));
    }

    /// <summary>Returns the findings of all sources. A source that fails is a finding itself.</summary>
    private IEnumerable<Finding> AskSources(CancellationToken stop) =>
        sources.All.SelectMany(source => Ask(source, stop));

    /// <summary>Gives each finding its final severity and message, and leaves out repetitions.</summary>
    private Finding[] Describe(IEnumerable<Finding> findings, ClientImpact impact)
    {
        List<Finding> described = [];
        HashSet<(FindingKey Key, string Message)> seen = [];
        foreach (Finding found in findings)
        {
            Finding finding = FindingCodec.Fit(WithRemedy(impact.Weigh(found)));
            if (seen.Add((KeyOf(finding), finding.IsBeyondChecks ? "" : finding.Message)))
                described.Add(finding);
        }

        return [.. described];
    }

    /// <summary>Merges the findings of all replicas, the worst first. The first report that has a key supplies its messages.</summary>
    private static ImmutableArray<VisibleFinding> Merge(ImmutableArray<ReplicaFindings> reports, HashSet<PathVerdict> refuted)
    {
        List<VisibleFinding> merged = [];
        HashSet<FindingKey> seen = [];
        foreach (ReplicaFindings report in reports)
        {
            IEnumerable<Finding> standing = report.Findings.Where(f => IsVisible(f, refuted) && !UnservedAddresses.IsRefuted(f, reports));
            VisibleFinding[] visible = [.. standing.Select(f => VisibleFinding.Of(f, report.Replica))];
            foreach (IGrouping<FindingKey, VisibleFinding> same in visible.GroupBy(f => f.Key))
            {
                if (seen.Add(same.Key))
                    merged.AddRange(same);
            }
        }

        return [.. merged.OrderByDescending(f => f.Severity).ThenBy(f => f.Key.ToString(), NaturalOrder.Instance)];
    }

    /// <summary>Whether a finding is shown. That of a probe is hidden if a replica has refuted it.</summary>
    private static bool IsVisible(Finding finding, HashSet<PathVerdict> refuted) =>
        !finding.IsOfProbe || !refuted.Contains(new PathVerdict(finding.Service, finding.Node, PathState.Refuted));

    private static bool IsOfLeader(Finding finding) => finding.Kind.Scope == FindingScope.Leader;

    private static Finding WithRemedy(Finding finding) =>
        finding.Kind.Remedy is [_, ..] remedy ? finding with { Message = $"{finding.Message.TrimEnd('.')}. {remedy}." } : finding;

    /// <summary>
    /// Selects the findings that fit into a report, the worst first. Their codes take turns, and so do the services of a code. The result
    /// does not depend on the order of the sources.
    /// </summary>
    private static IEnumerable<Finding> SelectFairly(IEnumerable<Finding> all)
    {
        IEnumerable<Finding> sorted = all.OrderBy(f => f.Code, StringComparer.Ordinal).ThenBy(f => f.Service, StringComparer.Ordinal)
            .ThenBy(f => f.Node, StringComparer.Ordinal).ThenBy(f => f.Subject, StringComparer.Ordinal);
        List<Finding> selected = [];
        foreach (IGrouping<Severity, Finding> same in sorted.GroupBy(f => f.Severity).OrderByDescending(level => level.Key))
        {
            List<Finding[]> byCode = [];
            foreach (IGrouping<string, Finding> code in same.GroupBy(f => f.Code))
                byCode.Add(InTurns(code.GroupBy(f => f.Service)));
            selected.AddRange(InTurns(byCode));
        }

        return selected.Take(FindingCodec.FindingsMax);
    }

    /// <summary>Takes the first finding of each group, then the second of each, and so on, until a report is full.</summary>
    private static Finding[] InTurns(IEnumerable<IEnumerable<Finding>> groups) =>
        [.. groups.SelectMany(group => group.Index()).OrderBy(one => one.Index).Take(FindingCodec.FindingsMax).Select(one => one.Item)];

    /// <summary>
    /// Selects the verdicts that fit into a report: first those that end a bypass, then those that prevent one, then those that begin one.
    /// </summary>
    private ImmutableArray<PathVerdict> SelectDecisive(PathVerdict[] verdicts)
    {
        ClusterState state = store.State;
        IEnumerable<PathVerdict> ranked =
            verdicts.OrderBy(Rank).ThenBy(v => v.Node, StringComparer.Ordinal).ThenBy(v => v.Service, StringComparer.Ordinal);
        return [.. ranked.Take(FindingCodec.VerdictsMax)];

        int Rank(PathVerdict verdict)
        {
            if (verdict.State == PathState.Suspect)
                return 4;
            bool isBypassed = state.FindNode(verdict.Node)?.Bypassed.Contains(verdict.Service) == true;
            if (verdict.State is PathState.Works or PathState.Refuted)
                return isBypassed ? 0 : 1;
            return isBypassed ? 3 : 2;
        }
    }

    /// <summary>Returns the findings of one source. Its failure must not freeze the findings of the others.</summary>
    private Finding[] Ask(Func<IEnumerable<Finding>> source, CancellationToken stop)
    {
        try
        {
            return [.. source()];
        }
        catch (Exception error) when (!stop.IsCancellationRequested)
        {
            Log.LogError(error, "A source of findings failed; retrying");
            return [new(FindingCode.FindingsIncomplete, "A source failed")];
        }
    }

    private FindingKey KeyOf(Finding finding) => VisibleFinding.Of(finding, address).Key;
}
