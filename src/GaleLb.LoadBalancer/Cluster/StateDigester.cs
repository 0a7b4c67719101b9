using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State;
using GaleLb.State.Log;
using GaleLb.State.Snapshots;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>The digest of the whole state after a log entry.</summary>
internal sealed record StateDigest(LogIndex Index, string Digest);

/// <summary>Computes the digest of the last state of each minute of replicated time, if the state has changed.</summary>
/// <remarks>
/// Entries contain their replicated time, so all replicas choose the same index without a message or a further entry. A replica that
/// chooses another one, as while it catches up, only misses one comparison.
/// </remarks>
internal sealed class StateDigester : PeriodicWork
{
    private const long MinuteMs = 60_000;

    private readonly LogClock _clock;
    private volatile ClusterState _newest;

    /// <summary>The last state before the minute of <see cref="_newest"/>, until a round takes it.</summary>
    private ClusterState? _ofFormerMinute;
    private volatile StateDigest? _latest;
    private long _digestedInMinute = -1;

    /// <summary>The index at which a round has last seen the log rest after the end of its minute.</summary>
    private LogIndex _restsAt;

    public StateDigester(StateStore store, TimeProvider time, ILogger<StateDigester> log)
        : base(TimeSpan.FromSeconds(1), time, log, Work.Files)
    {
        (_clock, _newest) = (store.Clock, store.State);
        store.WhenChanged(() => Follow(store.State));
    }

    /// <summary>Null until the first digest is computed.</summary>
    public StateDigest? Latest => _latest;

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        long minute = _clock.NowMs / MinuteMs;
        if (minute == _digestedInMinute || TakeLastStateBefore(minute) is not { } state)
            return ValueTask.CompletedTask;
        if (state.AppliedIndex > (_latest?.Index ?? LogIndex.Zero))
        {
            _digestedInMinute = minute;
            _latest = new StateDigest(state.AppliedIndex, StateSnapshotCodec.Digest(state));
        }

        return ValueTask.CompletedTask;
    }

    private static long MinuteOf(ClusterState state) => state.LogTime.Milliseconds / MinuteMs;

    /// <summary>Keeps references to immutable states, and nothing more, because it runs on the applying thread.</summary>
    private void Follow(ClusterState state)
    {
        if (MinuteOf(state) > MinuteOf(_newest))
            Volatile.Write(ref _ofFormerMinute, _newest);
        _newest = state;
    }

    /// <summary>Returns null if that state is unknown, or is not certain yet.</summary>
    private ClusterState? TakeLastStateBefore(long minute)
    {
        ClusterState newest = _newest;
        if (MinuteOf(newest) >= minute)
            return Interlocked.Exchange(ref _ofFormerMinute, null);

        // No entry has ended the minute, but its last ones may still be on their way.
        bool hasRested = newest.AppliedIndex == _restsAt;
        _restsAt = newest.AppliedIndex;
        if (!hasRested)
            return null;
        Volatile.Write(ref _ofFormerMinute, null);
        return newest;
    }
}
