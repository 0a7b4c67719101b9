namespace GaleLb.LoadBalancer.Local;

/// <summary>
/// The current replicated time: the latest time from an entry or the leader, plus the monotonic time since then while there is
/// a leader. It never goes backward.
/// </summary>
/// <remarks>Every replica keeps it, because any may lead next. If a new leader started from the last entry, it would lose the time since
/// then and extend the rest of a ban, if there are few log entries.</remarks>
internal sealed class LogClock(TimeProvider time)
{
    private readonly Lock _gate = new();
    private long _logTimeMs;
    private long? _since;

    /// <summary>Takes the time of an entry or of the leader, unless it is earlier.</summary>
    public void Reach(long logTimeMs)
    {
        lock (_gate)
        {
            if (logTimeMs > Read())
                Set(logTimeMs, isRunning: _since is not null);
        }
    }

    /// <summary>Starts or stops the clock. It stops while there is no leader.</summary>
    public void Run(bool isRunning)
    {
        lock (_gate)
        {
            if (isRunning != _since is not null)
                Set(Read(), isRunning);
        }
    }

    /// <summary>In milliseconds.</summary>
    public long NowMs
    {
        get
        {
            lock (_gate)
                return Read();
        }
    }

    private long Read() => _logTimeMs + (_since is { } since ? (long)time.GetElapsedTime(since).TotalMilliseconds : 0);

    private void Set(long logTimeMs, bool isRunning) => (_logTimeMs, _since) = (logTimeMs, isRunning ? time.GetTimestamp() : null);
}
