using GaleLb.LoadBalancer.FindingModel;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>
/// Decides which findings become events. The history says which ones are open and how many were raised, so a new leader continues where
/// the last one stopped. Not thread-safe.
/// </summary>
internal sealed class FindingEvents
{
    public const int RaisedPerDayMax = 300;
    public const int RaisedPerCodeAndHourMax = 30;
    public const int RaisedPerFindingAndDayMax = 10;

    /// <summary>A replica that is out of reach for a moment, as during an election, keeps its findings open.</summary>
    public const long EndAfterMs = 5000;

    private const long HourMs = 60 * 60 * 1000, DayMs = 24 * HourMs;

    /// <summary>The open findings, and since when each is missing.</summary>
    private readonly Dictionary<FindingKey, LogTime?> _open = [];
    private readonly List<(FindingKey Key, LogTime At)> _raised = [];
    private LogIndex _read;

    /// <summary>Reads the new events. Followers do so too, because a finding can last longer than its event stays in the history.</summary>
    public void Follow(ClusterState state, bool isLeader)
    {
        foreach (StateEvent recorded in state.EventsAfter(_read))
        {
            if (FindingKey.Of(recorded) is not { } key)
                continue;
            _open.Remove(key);
            if (recorded.Kind != EventKind.FindingRaised)
                continue;
            _open.Add(key, null);
            _raised.Add((key, recorded.LogTime));
        }
        _read = state.AppliedIndex;
        _raised.RemoveAll(raised => state.LogTime.Since(raised.At) >= DayMs);
        if (isLeader)
            return;
        foreach (FindingKey key in _open.Keys)
            _open[key] = null;
    }

    public List<RecordFinding> Decide(FindingsView view, LogTime now)
    {
        List<RecordFinding> commands = [];
        // These events say that clients fail, or would fail although the checks pass.
        VisibleFinding[] recorded = [.. view.Visible.Where(f => f.IsBeyondChecks || f.Severity == Severity.Outage).DistinctBy(f => f.Key)];
        HashSet<FindingKey> visible = [.. recorded.Select(finding => finding.Key)];
        foreach ((FindingKey key, LogTime? missing) in _open)
        {
            bool mayBeOmitted =
                view.Reports.Any(report => MayOmit(report) && (key.Replica.Length == 0 || key.Replica == report.Replica));
            _open[key] = visible.Contains(key) || mayBeOmitted ? null : missing ?? now;
            if (_open[key] is { } since && now.Since(since) >= EndAfterMs)
                commands.Add(new RecordFinding(key, IsRaised: false, ""));
        }

        List<(FindingKey Key, LogTime At)> today = _raised.FindAll(raised => now.Since(raised.At) < DayMs);
        foreach ((FindingKey key, string message, _, _) in recorded.Where(finding => !_open.ContainsKey(finding.Key)))
        {
            bool isAllowed = today.Count < RaisedPerDayMax
                && today.Count(raised => IsOfCodeAndHour(raised.Key, raised.At)) < RaisedPerCodeAndHourMax
                && today.Count(raised => raised.Key == key) < RaisedPerFindingAndDayMax;
            if (!isAllowed)
                continue;
            today.Add((key, now));
            commands.Add(new RecordFinding(key, IsRaised: true, message));

            bool IsOfCodeAndHour(FindingKey other, LogTime at) => other.Code == key.Code && now.Since(at) < HourMs;
        }
        return commands;
    }

    private static bool MayOmit(ReplicaFindings report) => report.Omitted > 0
        || (report.OthersOmitted > 0 && report.Findings.All(finding => finding.IsBeyondChecks || finding.Severity == Severity.Outage));
}
