namespace GaleLb.LoadBalancer.Peers;

/// <summary>
/// A series of introductions from a peer, while none of this replica gets through. Raft needs connections in both directions, so such a
/// peer is of no use although it looks alive. The times are on the monotonic clock.
/// </summary>
internal sealed record OneWayCalls(long First, long Last)
{
    /// <summary>A peer that has just started calls before this replica's next attempt. Two attempts end within this time.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(6);

    /// <summary>Returns the series after a further call. After a pause, a new one begins, because the peer may have been down.</summary>
    public static OneWayCalls Continue(OneWayCalls? before, TimeProvider time)
    {
        long now = time.GetTimestamp();
        return before?.IsRecent(time) == true ? before with { Last = now } : new OneWayCalls(now, now);
    }

    public bool Lasts(TimeProvider time) => IsRecent(time) && time.GetElapsedTime(First, Last) >= Patience;

    public bool IsRecent(TimeProvider time) => time.GetElapsedTime(Last) < Patience;
}
