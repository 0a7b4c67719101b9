using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Nodes.Leader;

/// <summary>
/// The clock that measures how long nodes are silent. It pauses while heartbeats may have arrived that were not evaluated yet
/// (docs/decisions/0006): while this process does not run or has unread data, and while the same is true of a follower. Otherwise, a delay
/// of the replicas would remove healthy nodes. Not thread-safe.
/// </summary>
/// <param name="lag">How far this process is behind with received data.</param>
internal sealed class PauseTolerantClock(TimeProvider time, Func<TimeSpan> lag)
{
    /// <summary>The most time that one round may add. Rounds come every 50 ms; a longer gap is not the nodes' fault.</summary>
    public static readonly TimeSpan RoundMax = TimeSpan.FromMilliseconds(200);

    /// <summary>A greater lag is a backlog. It is measured every 100 ms.</summary>
    public static readonly TimeSpan LagMax = TimeSpan.FromMilliseconds(350);

    private readonly Dictionary<MemberId, Follower> _followers = [];
    private long _roundAt = time.GetTimestamp();

    /// <summary>The time during which this process was running.</summary>
    private TimeSpan _turns;
    private TimeSpan _atRound;
    private bool _waits;

    public TimeSpan Time => _atRound + (_waits ? TimeSpan.Zero : SinceRound);

    private TimeSpan SinceRound
    {
        get
        {
            TimeSpan since = time.GetElapsedTime(_roundAt);
            return since < RoundMax ? since : RoundMax;
        }
    }

    /// <summary>Starts a round of decisions.</summary>
    public void Round()
    {
        _atRound = Time;
        _turns += SinceRound;
        _roundAt = time.GetTimestamp();
        _waits = lag() > LagMax;
        foreach ((MemberId id, Follower follower) in _followers)
        {
            if (follower.GoneAt <= _turns)
                _followers.Remove(id);
            else
                _waits |= follower.LateAt <= _turns;
        }
    }

    /// <summary>Expects a follower's next batch.</summary>
    /// <param name="next">The time within which it arrives, even if it is empty.</param>
    /// <param name="isBehind">Whether the follower has heartbeats that it has not handled yet.</param>
    /// <param name="patience">A follower that is late by more than this counts as lost.</param>
    public void Expect(MemberId follower, TimeSpan next, bool isBehind, TimeSpan patience)
    {
        TimeSpan now = _turns + SinceRound;
        _followers[follower] = new Follower(isBehind ? now : now + next, now + next + patience);
    }

    /// <summary>Stops expecting batches, since this replica no longer leads.</summary>
    public void ExpectNothing() => _followers.Clear();

    private readonly record struct Follower(TimeSpan LateAt, TimeSpan GoneAt);
}
