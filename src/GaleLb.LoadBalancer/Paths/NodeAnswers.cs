using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.Problems;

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

    private static bool IsAnswer(ProbeOutcome outcome) => outcome.ReachesNode == true || outcome.Code == FindingCode.PortClosed;
}
