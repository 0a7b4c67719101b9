using System.Collections.Immutable;
using System.Net;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Problems;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Events;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>Collects the findings of this replica, and reads those of the other members from their introductions.</summary>
/// <remarks>
/// The board is in one of these states:
/// <list type="bullet">
/// <item>Empty: no round has ended. <see cref="Report"/> is null, and the view has no finding.</item>
/// <item>Current: report and view are those of the last round.</item>
/// <item>Stale: no round has ended for <see cref="StaleAfter"/>. The view keeps its findings, and says that it is stale.</item>
/// </list>
/// Only a round writes report and view, and it replaces each as a whole, so any thread may read them. A follower's report never has
/// findings of the leader's scope.
/// </remarks>
/// <param name="address">The address of this replica.</param>
/// <param name="forwards">Whether this replica forwards packets.</param>
internal sealed class FindingBoard(
    string address, bool forwards, IReplica replica, StateStore store, PeerNetwork network, TimeProvider time,
    ILogger<FindingBoard> log)
    : PeriodicWork(TimeSpan.FromSeconds(1), time, log)
{
    private static readonly TimeSpan StaleAfter = TimeSpan.FromSeconds(15);

    private readonly List<Func<IEnumerable<Finding>>> _sources = [];
    private readonly LastingFindings _lasting = new(time);
    private readonly FindingLog _changes = new(time, log);
    private volatile FindingsView _view = FindingsView.Empty;
    private volatile FindingReport? _report;
    private long _viewAt = time.GetTimestamp();

    /// <summary>Returns what this replica knows about its paths to nodes. Set before the start.</summary>
    public Func<ImmutableArray<PathVerdict>> Verdicts { get; set; } = static () => [];

    /// <inheritdoc cref="ReplicaFindings.Served"/>
    public Func<IReadOnlySet<IPAddress>?> Served { get; init; } = static () => null;

    public FindingsView View => Time.GetElapsedTime(Volatile.Read(ref _viewAt)) < StaleAfter ? _view : _view with { IsStale = true };

    /// <summary>What this replica sends to the others; null before the first round.</summary>
    public FindingReport? Report => _report;

    /// <summary>Adds a source before the start. It is called each second, and returns the findings that hold then.</summary>
    public void Add(Func<IEnumerable<Finding>> source) => _sources.Add(source);

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        ReplicaStatus status = replica.Status;
        PeerRecord?[] members =
            [.. status.Membership.Members.Where(m => !m.Vacant && m.Id != replica.Self).Select(m => network.Directory.Find(m.Id))];
        ReplicaFindings[] others =
        [
            .. members.Where(peer => peer is { Refusal: null, Introduction: not null } && network.IsReachable(peer))
                .Select(peer => FindingCodec.Read(peer!.Introduction!)),
        ];
        PathVerdict[] verdicts = Ask<PathVerdict>(() => Verdicts(), stop) ?? [];
        HashSet<PathVerdict> refuted = [.. others.SelectMany(o => o.Verdicts).Concat(verdicts).Where(v => v.State == PathState.Refuted)];
        (ClusterState state, bool leads) = (store.State, replica.IsLeading);
        IReadOnlySet<IPAddress>? served = Served();
        ClientImpact impact = new(state, replica.Self, forwards, served);
        bool followsReport = !leads && others.Any(other => other.Leads);
        // Followers time the leader's findings too, so that an election interrupts none.
        IEnumerable<Finding> found =
            _sources.SelectMany(source => Ask(source, stop) ?? [new(FindingCode.FindingsIncomplete, "A source failed")]);
        IEnumerable<Finding> relevant = _lasting.Of(found).Where(finding => IsVisible(finding) && !(followsReport && IsOfLeader(finding)));
        IEnumerable<Finding> described = relevant.Select(impact.Weigh).Select(WithRemedy).Select(FindingCodec.Fit);
        Finding[] all = [.. described.DistinctBy(finding => (KeyOf(finding), finding.IsBeyondChecks ? "" : finding.Message))];
        ILookup<bool, Finding> isBeyond = all.ToLookup(finding => finding.IsBeyondChecks);
        ReplicaFindings own = new(address, forwards, [.. isBeyond.SelectMany(SelectFairly)], Excess(true), SelectDecisive(verdicts))
        {
            OthersOmitted = Excess(false),
            Leads = leads,
            Served = served,
        };

        // All replicas use the same order, so that they show the same messages for a finding of the cluster.
        ImmutableArray<ReplicaFindings> reports = [.. others.Append(own).OrderBy(report => report.Replica, StringComparer.Ordinal)];
        IEnumerable<VisibleFinding> VisibleIn(ReplicaFindings report) =>
            report.Findings.Where(IsVisible).Select(f => VisibleFinding.Of(f, report.Replica));
        IEnumerable<IGrouping<FindingKey, VisibleFinding>> firstReports =
            reports.SelectMany(report => VisibleIn(report).GroupBy(f => f.Key)).DistinctBy(same => same.Key);
        IEnumerable<VisibleFinding> visible = firstReports.SelectMany(same => same).OrderByDescending(finding => finding.Severity)
            .ThenBy(finding => finding.Key.ToString(), StringComparer.Ordinal);
        int forwarding = members.Count(peer => FindingCodec.Forwards(peer?.Introduction)) + (forwards ? 1 : 0);
        _report = FindingCodec.Write(leads ? own : own with { Findings = own.Findings.RemoveAll(IsOfLeader) });
        _view = new FindingsView([.. visible], reports, forwarding)
        {
            HasLeader = status.LeaderContact,
            MissesRunningReplicas = status.LeaderContact && reports.Length < status.Membership.Quorum,
            HasNodes = state.Services.Values.Any(service => service.Input.Nodes > 0),
            HasFloating = !state.Floating.IsEmpty,
        };
        Volatile.Write(ref _viewAt, Time.GetTimestamp());
        _changes.Write(_view.Visible.Where(f => f.Key.Replica.Length == 0 || f.Key.Replica == address), all.Select(KeyOf));
        return ValueTask.CompletedTask;

        int Excess(bool beyondChecks) => Math.Max(0, isBeyond[beyondChecks].Count() - FindingCodec.FindingsMax);

        bool IsVisible(Finding f) => !f.IsOfProbe || !refuted.Contains(new PathVerdict(f.Service, f.Node, PathState.Refuted));
    }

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
        IEnumerable<IGrouping<Severity, Finding>> worstFirst = sorted.GroupBy(f => f.Severity).OrderByDescending(same => same.Key);
        static IEnumerable<IEnumerable<Finding>> ByCode(IEnumerable<Finding> same) =>
            same.GroupBy(f => f.Code).Select(code => InTurns(code.GroupBy(f => f.Service)));
        return worstFirst.SelectMany(same => InTurns(ByCode(same))).Take(FindingCodec.FindingsMax);

        static IEnumerable<Finding> InTurns(IEnumerable<IEnumerable<Finding>> groups)
        {
            IEnumerable<(int Index, Finding Item)> turns = groups.SelectMany(group => group.Index()).OrderBy(one => one.Index);
            return turns.Take(FindingCodec.FindingsMax).Select(one => one.Item);
        }
    }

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

    /// <summary>Returns the items of a source; null if it fails. That must not freeze the findings of the others.</summary>
    private T[]? Ask<T>(Func<IEnumerable<T>> source, CancellationToken stop)
    {
        try
        {
            return [.. source()];
        }
        catch (Exception error) when (!stop.IsCancellationRequested)
        {
            Log.LogError(error, "A source of findings failed; retrying");
            return null;
        }
    }

    private FindingKey KeyOf(Finding finding) => VisibleFinding.Of(finding, address).Key;
}
