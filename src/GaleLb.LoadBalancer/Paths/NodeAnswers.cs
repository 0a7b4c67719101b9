using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.FindingModel;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>Notes when any node last answered a client or a probe, even with a refusal. One thread writes, and any may read.</summary>
internal sealed class NodeAnswers
{
    /// <summary>Each node has two turns for a probe in this time.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(20);

    private TimeSpan _answeredAt;
    private volatile bool _areMissing;

    /// <summary>Only a round sets this, so a pause of the process is no silence of the nodes.</summary>
    public bool AreMissing => _areMissing;

    /// <summary>Called at the start of each round.</summary>
    /// <param name="failing">These paths get few probes, so their last answers count however old they are.</param>
    public void AddClients(IEnumerable<PathHandshakes> handshakes, IEnumerable<PathRecord> failing, TimeSpan now)
    {
        if (handshakes.Any(path => path.Counts.Answered + path.Counts.Refused + path.Counts.Completed > 0))
            _answeredAt = now;
        _areMissing = now - _answeredAt >= Silence && !failing.Any(path => IsAnswer(path.Outcome));
    }

    public void AddProbe(ProbeOutcome outcome, TimeSpan now)
    {
        if (IsAnswer(outcome))
            (_answeredAt, _areMissing) = (now, false);
    }

    /// <summary>
    /// Returns the failing paths that have answered lately, once another path has fallen silent after the last answer of any node. Their
    /// few probes would hide for minutes that the network is lost. The first answer ends this.
    /// </summary>
    public IEnumerable<ClientPath> FindOutdated(PathTable table) => table.Unusual.Values.Any(HasFallenSilent)
        ? table.Unusual.Where(path => HasAnsweredLately(path.Value)).Select(path => path.Key)
        : [];

    private static bool HasAnsweredLately(PathRecord path) => IsAnswer(path.Outcome) || path.Misses is > 0 and < PathRecord.ProbesMin;

    private static bool IsAnswer(ProbeOutcome outcome) => outcome.ReachesNode == true || outcome.Code == FindingCode.PortClosed;

    /// <summary>A round counts the answers to clients since the one before, so they can be older than its first missed probe.</summary>
    private bool HasFallenSilent(PathRecord path) =>
        path.Misses >= PathRecord.ProbesMin && path.Run?.Since + PathWatcher.Interval >= _answeredAt;
}
