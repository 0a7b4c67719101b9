using GaleLb.Rpc.V1;

namespace GaleLb.Node.Heartbeats;

/// <summary>Decides when to send a heartbeat on one stream, and when its replica has not answered for too long.</summary>
/// <remarks>
/// Has no clock and does no I/O. Each call receives the time of any monotonic clock. The caller must carry out the returned <see
/// cref="SessionStep"/> before the next call. Call <see cref="Open"/> first, and <see cref="Tick"/> no later than <see cref="Due"/>.
/// </remarks>
internal sealed class HeartbeatSession(TimeSpan interval, ServiceReport report, bool isLeaving)
{
    /// <summary>The stream ends if a heartbeat is not answered for this number of intervals.</summary>
    public const int MissedMax = 2;

    /// <summary>How often a leaving node asks whether it may stop.</summary>
    private static readonly TimeSpan LeavingInterval = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan IntervalMin = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan IntervalMax = TimeSpan.FromMinutes(1);
    private readonly Queue<(ulong Sequence, TimeSpan Sent)> _unanswered = new();
    private ServiceReport _report = report;
    private bool _isLeaving = isLeaving;
    private ulong _leavingSequence;
    private ulong _sequence;
    private TimeSpan _nextBeat;

    /// <summary>The current interval.</summary>
    public TimeSpan Interval { get; private set; } = Clamp(interval);

    /// <summary>The number of responses on this stream.</summary>
    public int Answers { get; private set; }

    /// <summary>When <see cref="Tick"/> must be called, unless something else happens before.</summary>
    public TimeSpan Due => _unanswered.TryPeek(out var oldest) && oldest.Sent + Patience < _nextBeat ? oldest.Sent + Patience : _nextBeat;

    private TimeSpan Patience => Interval * MissedMax;

    /// <summary>Converts the interval from the cluster's settings. A missing value means one second.</summary>
    public static TimeSpan IntervalOf(uint milliseconds) => Clamp(TimeSpan.FromMilliseconds(milliseconds == 0 ? 1000 : milliseconds));

    /// <summary>Returns the first heartbeat, which is sent as soon as the stream is open.</summary>
    public SessionStep Open(TimeSpan now) => Send(now);

    /// <summary>Sends the next heartbeat if it is due. Ends the session if the replica has not answered in time.</summary>
    public SessionStep Tick(TimeSpan now)
    {
        if (_unanswered.TryPeek(out var oldest) && now - oldest.Sent >= Patience)
            return new SessionStep(End: SessionEnd.Silent);
        return now >= _nextBeat ? Send(now) : default;
    }

    /// <summary>Processes a response. It confirms all heartbeats up to its sequence number.</summary>
    public SessionStep Answer(HeartbeatResponse response)
    {
        if (response.Sequence > _sequence)
            return default;
        Answers++;
        while (_unanswered.TryPeek(out var oldest) && oldest.Sequence <= response.Sequence)
            _unanswered.Dequeue();
        if (response.HeartbeatIntervalMs > 0)
            ChangeInterval(IntervalOf(response.HeartbeatIntervalMs));
        // A replica that does not send ReplicasBehind only confirms that it received the heartbeat.
        return _leavingSequence > 0 && response.Sequence >= _leavingSequence && response.ReplicasBehind == 0
            ? new SessionStep(End: SessionEnd.Left)
            : default;
    }

    /// <summary>Sets the result of the node's own check. Sends a heartbeat at once if the result has changed.</summary>
    public SessionStep Report(ServiceReport report, TimeSpan now)
    {
        bool isAlike = _report.IsAlike(report);
        _report = report;
        return isAlike || _isLeaving ? default : Send(now);
    }

    /// <summary>
    /// Reports at once that the node is about to stop. The session ends when a response confirms that no replica forwards to it any more.
    /// </summary>
    public SessionStep Leave(TimeSpan now)
    {
        if (_isLeaving)
            return default;
        _isLeaving = true;
        return Send(now);
    }

    private SessionStep Send(TimeSpan now)
    {
        _sequence++;
        if (_isLeaving && _leavingSequence == 0)
            _leavingSequence = _sequence;
        _unanswered.Enqueue((_sequence, now));
        _nextBeat = now + (_isLeaving && Interval > LeavingInterval ? LeavingInterval : Interval);
        return new SessionStep(new Beat(_sequence, _isLeaving ? ServingStatus.Leaving : _report.Status, _report));
    }

    private void ChangeInterval(TimeSpan changed)
    {
        // Apply a shorter interval from the last heartbeat on, not only after the next one.
        _nextBeat += changed - Interval;
        Interval = changed;
    }

    private static TimeSpan Clamp(TimeSpan interval) =>
        TimeSpan.FromTicks(Math.Clamp(interval.Ticks, IntervalMin.Ticks, IntervalMax.Ticks));
}
