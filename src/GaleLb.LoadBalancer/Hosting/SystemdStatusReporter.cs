using GaleLb.Consensus;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Platform;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>
/// Reports this replica's status to systemd, and notifies the watchdog while the consensus thread runs. A slow disk or a lost
/// quorum does not trigger the watchdog, since a restart would not help.
/// </summary>
internal sealed class SystemdStatusReporter(
    SystemdNotifier systemd, Func<long> turns, Func<ReplicaStatus> status, Func<NodeTally> nodes, LatestFindings findings,
    TimeProvider time, ILogger<SystemdStatusReporter> log)
    : PeriodicWork(systemd.WatchInterval, time, log, Work.Peers)
{
    private long _turns = -1;
    private string? _lastSent;
    private bool _unheard;

    public static string Describe(ReplicaStatus status, NodeTally nodes, FindingsView findings) =>
        Describe(status, nodes) + (findings.Worst == Severity.Note ? "" : $"; {findings.Summary}");

    private static string Describe(ReplicaStatus status, NodeTally nodes)
    {
        if (status.Bootstrap.Waiting)
            return $"Waiting: {status.Bootstrap.Reason}";
        string routable = $"{nodes.Routable} of {nodes.Total} nodes routable";
        if (status.Role == RaftRole.Leader)
            return $"Leads in term {status.Term}; {routable}";
        if (!status.LeaderContact)
            return "No leader";
        string leader = status.Membership.Find(status.Leader)?.Address ?? status.Leader.ToString();
        return $"Follows {leader} in term {status.Term}; {routable}";
    }

    /// <summary>Runs one round. Tests call it too.</summary>
    public void Round()
    {
        long now = turns();
        if (systemd.WatchdogTimeout is not null && now != _turns)
            Heard(systemd.Alive());
        _turns = now;
        string text = Describe(status(), nodes(), findings.View);
        if (text != _lastSent && Heard(systemd.Status(text)))
            _lastSent = text;
    }

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        Round();
        return ValueTask.CompletedTask;
    }

    private bool Heard(string? failure)
    {
        if (failure is not null && !_unheard)
            Log.LogWarning("{Failure}", failure);
        _unheard = failure is not null;
        return !_unheard;
    }
}
