using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <content>
/// Heartbeats and the timer. An idle replica does all periodic work on the timer's thread, because waking another one costs more than the
/// work. In a round of DotNext, several threads wake each other for each member. And a round waits for disks. So a leader sends heartbeats
/// itself, and begins a round only if a member lacks entries or does not answer.
/// </content>
public sealed partial class DotNextReplica
{
    private static readonly TimeSpan TickIntervalMax = TimeSpan.FromMilliseconds(50);

    /// <summary>A replica is idle if nothing has happened for this time.</summary>
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(1);

    /// <summary>From when a member has stored entries until it hears that they are committed. Others store them meanwhile.</summary>
    private static readonly TimeSpan CommitDelay = TimeSpan.FromMilliseconds(2);

    private readonly Lock _ticking = new();
    private ITimer? _timer;
    private int _ticksPerHeartbeat;
    private int _ticks;
    private Task _round = Task.CompletedTask;
    private bool _isCommitDue;
    private TimeSpan _tickInterval;

    /// <summary>Whether the timer leaves out every second tick.</summary>
    private bool _isSlow;

    /// <summary>The last commit index, and when it last changed or a member needed a round, by <see cref="Now"/>.</summary>
    private (LogIndex Commit, long At) _busy;

    private TimeSpan TickInterval => _isSlow ? 2 * _tickInterval : _tickInterval;

    private void StartTicks()
    {
        TimeSpan heartbeat = _options.Tick * _options.Raft.HeartbeatTicks;
        // Short compared with the election timeout, but not shorter: each tick wakes a thread, also of an idle replica.
        TimeSpan longest = TimeSpan.FromTicks(Math.Min(TickIntervalMax.Ticks, _options.ElectionTimeoutMin.Ticks / 4));
        _ticksPerHeartbeat = (int)Math.Ceiling(heartbeat / longest);
        _tickInterval = heartbeat / _ticksPerHeartbeat;
        lock (_ticking)
            _timer = _time.CreateTimer(static replica => ((DotNextReplica)replica!).Tick(), this, _tickInterval, _tickInterval);
    }

    private void Tick() => Exclusively(() =>
    {
        _timeout.Tick(Now);
        if (_ticks++ % _ticksPerHeartbeat == 0)
            SendRegularHeartbeats();
        FollowPace();
        FollowEarlyTimeout();
        NoticeSilence(TickInterval);
        if (_periodicWork.IsCompleted)
            _periodicWork = RunPeriodicWorkAsync(isFirst: false);
    });

    private void SendRegularHeartbeats()
    {
        bool isEnough = SendHeartbeats(isRegular: true);
        if (!isEnough && _round.IsCompleted)
            _round = BeginRoundAsync();
        LogIndex commit = _applier.Committed;
        if (!isEnough || commit != _busy.Commit)
            _busy = (commit, Now);
    }

    /// <summary>Doubles the interval of the timer while nothing happens. For a leader, that is the interval of heartbeats too.</summary>
    private void FollowPace()
    {
        long? idleSince = IdleSince();
        bool isSlow = Now - idleSince >= IdleTime.TotalMilliseconds && 2 * _tickInterval <= _options.ElectionTimeoutMin / 3;
        if (isSlow == _isSlow)
            return;
        _isSlow = isSlow;
        _timer!.Change(TickInterval, TickInterval);
    }

    /// <summary>Returns when the idle period began; null if the timer has to keep its normal interval.</summary>
    private long? IdleSince()
    {
        if (!_cluster.IsLeading)
            return Volatile.Read(ref _repeated)?.At;
        return _options.SkipsIdleHeartbeats ? _busy.At : null;
    }

    /// <summary>
    /// Called when a member has stored entries. Tells the members soon what is committed, instead of with the next regular heartbeat. While
    /// more entries follow, those tell it.
    /// </summary>
    internal async Task SendCommitAsync()
    {
        if (Interlocked.Exchange(ref _isCommitDue, true))
            return;
        await Task.Delay(CommitDelay, _time);
        Volatile.Write(ref _isCommitDue, false);
        Exclusively(() =>
        {
            if (_applier.Committed >= _log.LastIndex)
                SendHeartbeats(isRegular: false);
        });
    }

    /// <summary>Does nothing if another thread is here, as when a busy machine is late with the last call of the timer.</summary>
    private void Exclusively(Action work)
    {
        if (!_ticking.TryEnter())
            return;
        try
        {
            if (!_stop.IsCancellationRequested && !_fatal.Task.IsCompleted)
                work();
        }
        catch (Exception e)
        {
            FailUnlessStopping($"An internal error stopped this replica: {e}");
        }
        finally
        {
            _ticking.Exit();
        }
    }

    /// <summary>Returns false if a member needs a round of DotNext too.</summary>
    /// <param name="isRegular">If not, only members that do not know yet what is committed get a heartbeat.</param>
    private bool SendHeartbeats(bool isRegular)
    {
        if (!_cluster.IsElected)
            return true;
        Term term = Term;
        LogIndex commit = _applier.Committed;
        // Only a round can commit the rest.
        bool isEnough = commit >= _log.LastIndex;
        foreach (ClusterPeer peer in _cluster.Members)
        {
            if (peer.IsRemote)
                isEnough &= peer.SendHeartbeat(term, commit, isRegular);
        }

        return isEnough;
    }

    private async Task BeginRoundAsync()
    {
        try
        {
            await _cluster.ForceReplicationAsync(_stop.Token);
        }
        catch (Exception e) when (IsTransient(e))
        {
            // The leadership has ended.
        }
    }
}
