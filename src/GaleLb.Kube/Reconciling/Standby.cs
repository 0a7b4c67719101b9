namespace GaleLb.Kube.Reconciling;

/// <summary>
/// Decides when an instance beside a follower writes: after work has stayed undone for a while, and until somebody else writes. That is
/// safe without an election, because every write names the version that it replaces.
/// </summary>
internal sealed class Standby(TimeProvider time)
{
    public static readonly TimeSpan DelayMin = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan DelayMax = TimeSpan.FromMinutes(4);

    private TimeSpan _delay = DelayMin;
    private long? _yieldedAt;

    /// <summary>What was last found to need no work.</summary>
    private (object Cluster, ulong Index)? _verified;

    /// <summary>Since when there may be work, and the ETag that the group has had since.</summary>
    private (long At, ulong? GroupIndex)? _doubt;

    /// <summary>Whether to look for work now: something has changed, and nobody has written the group for a while.</summary>
    public bool IsDue(object cluster, BalancerView view)
    {
        if (_verified is { } verified && ReferenceEquals(verified.Cluster, cluster) && verified.Index == view.Index)
            return false;
        if (_yieldedAt is { } yielded && time.GetElapsedTime(yielded) >= DelayMax + DelayMax)
            (_delay, _yieldedAt) = (DelayMin, null);
        if (_doubt is not { } doubt || doubt.GroupIndex != view.GroupIndex)
            _doubt = doubt = (time.GetTimestamp(), view.GroupIndex);
        return time.GetElapsedTime(doubt.At) >= _delay;
    }

    public void FoundNoWork(object cluster, BalancerView view) => (_verified, _doubt) = ((cluster, view.Index), null);

    /// <summary>Somebody else has written. Two instances with different settings must not undo each other's work all the time.</summary>
    public void Yield()
    {
        _delay = _yieldedAt is null ? DelayMin : TimeSpan.FromTicks(Math.Min(2 * _delay.Ticks, DelayMax.Ticks));
        (_yieldedAt, _verified, _doubt) = (time.GetTimestamp(), null, null);
    }
}
