using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <summary>
/// Measures how old a member's state is. Under load, no member ever has the newest entry. So the leader notes its commit index and the
/// time as a target, and sets the next one when the member has applied that. Thread-safe.
/// </summary>
internal sealed class AppliedProgress
{
    private readonly Lock _gate = new();
    private (LogIndex Index, long At)? _target;
    private long? _currentAt;

    /// <summary>The member has applied all that was committed at this time of <see cref="DotNextReplica.Now"/>; null if unknown.</summary>
    public long? CurrentAt
    {
        get
        {
            lock (_gate)
                return _currentAt;
        }
    }

    /// <summary>Records what an answer says that the member has applied, and what the leader has committed now.</summary>
    public void Record(LogIndex applied, LogIndex committed, long now)
    {
        lock (_gate)
        {
            if (applied >= committed)
            {
                (_currentAt, _target) = (now, null);
                return;
            }

            if (_target is { } target && applied >= target.Index)
                (_currentAt, _target) = (target.At, null);
            _target ??= (committed, now);
        }
    }
}
