using GaleLb.Configuration;
using GaleLb.Node.Heartbeats;
using GaleLb.Platform;

namespace GaleLb.Node.Hosting;

/// <summary>
/// Notifies the systemd watchdog while the heartbeat loop runs. Unreachable replicas or a failed service do not trigger the
/// watchdog, since a restart would not help.
/// </summary>
internal sealed class SystemdWatchdog(SystemdNotifier systemd, LoopProgress progress, TimeProvider time, NodeLog log) : IDisposable
{
    /// <summary>The additional delay that is tolerated on a busy machine.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

    private ITimer? _timer;
    private bool _isBehind;
    private bool _isUnheard;

    public void Start()
    {
        if (systemd.WatchdogTimeout is not null)
            _timer = time.CreateTimer(_ => Round(), null, systemd.WatchInterval, systemd.WatchInterval);
    }

    public void Dispose() => _timer?.Dispose();

    private void Round()
    {
        TimeSpan overdue = progress.Overdue;
        bool isBehind = overdue >= Grace;
        if (isBehind && !_isBehind)
            log.Warn($"the heartbeat loop is {DurationText.Format(overdue)} late; the systemd watchdog is not notified");
        _isBehind = isBehind;
        if (isBehind)
            return;
        string? failure = systemd.Alive();
        if (failure is not null && !_isUnheard)
            log.Warn(failure);
        _isUnheard = failure is not null;
    }
}
