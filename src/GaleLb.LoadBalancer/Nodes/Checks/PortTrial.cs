using GaleLb.Checks;

namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <summary>A further port that must not refuse connections, or a passed check does not count: a new one, or that of the clients.</summary>
/// <param name="ofNewPort">Tries the <see cref="PlannedCheck.NewPort"/>; null if there is none.</param>
internal sealed class PortTrial(CheckTarget? ofNewPort)
{
    /// <summary>When the tries of a port at which clients have failed end, so that the check alone decides; null without any.</summary>
    private TimeSpan? _endsAt;

    /// <summary>The connection that tries the port; null once one was not refused: some servers block clients that say nothing.</summary>
    public CheckTarget? Target { get; private set; } = ofNewPort;

    /// <summary>Whether a failure may be that of the clients' port, which says nothing about the port of the check.</summary>
    public bool AwaitsClientPort => _endsAt is not null && Target is not null;

    /// <param name="target">Null if that port needs no try.</param>
    public void AwaitClientPort(CheckTarget? target, TimeSpan until) => (Target, _endsAt) = (target, until);

    public void End() => Target = null;

    public void Expire(TimeSpan now)
    {
        if (now >= _endsAt)
            (Target, _endsAt) = (null, null);
    }
}
