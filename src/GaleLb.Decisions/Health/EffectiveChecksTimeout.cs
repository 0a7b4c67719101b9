using GaleLb.State;
using GaleLb.State.Settings;

namespace GaleLb.Decisions.Health;

/// <summary>
/// The checks_timeout that currently applies. Nodes learn a shorter heartbeat interval from the answer to a heartbeat, which they still
/// send at the previous interval. The previous timeout applies until every node has had time to learn the new one.
/// </summary>
internal sealed class EffectiveChecksTimeout
{
    /// <summary>
    /// The heartbeats that a node needs to learn a new interval. The replica that answers the first may not have applied the change yet.
    /// </summary>
    private const int IntervalsToLearn = 2;

    private long? _settingMs;
    private long _timeoutMs = new NodeHealthSettings().ChecksTimeoutMs;
    private TimeSpan _formerUntil;

    public TimeSpan Timeout => TimeSpan.FromMilliseconds(_timeoutMs);
    public TimeSpan Interval => TimeSpan.FromMilliseconds(NodeHealthSettings.HeartbeatIntervalOf(_timeoutMs));

    /// <summary>Applies the current settings. Returns true if the timeout has changed.</summary>
    public bool Note(ClusterState state, TimeSpan now)
    {
        if (!state.IsBootstrapped)
            return false;
        long setting = state.NodeHealth.ChecksTimeoutMs;
        if (_settingMs is not null && setting != _settingMs)
            _formerUntil = now + TimeSpan.FromTicks(IntervalsToLearn * Interval.Ticks);
        _settingMs = setting;
        if (setting == _timeoutMs || (setting < _timeoutMs && now < _formerUntil))
            return false;
        _timeoutMs = setting;
        return true;
    }
}
