using GaleLb.DataPlane.Connections;

namespace GaleLb.LoadBalancer.Records;

/// <summary>Announces lost records and an output that takes none, in the log and as warnings of the status.</summary>
internal sealed class LossAnnouncer(RecordWriter? writer, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan BlockedAfter = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan WarningTime = TimeSpan.FromMinutes(10);

    private bool _hasLooked;
    private string? _losses, _loggedLosses, _obstacle;
    private long? _lostAt, _loggedAt;
    private long _written, _progressAt;
    private volatile string[] _warnings = [];

    public IReadOnlyList<string> Warnings => _warnings;

    public void Update(LostRecords kernel)
    {
        OutputCounts output = writer?.Counts ?? default;
        FollowOutput(output);
        string? losses = Describe(kernel, output.Lost);
        // The kernel's counts outlast the process. Losses from before its start can be of any age, so they are only logged.
        if (losses != _losses && _hasLooked)
            _lostAt = time.GetTimestamp();
        (_losses, _hasLooked) = (losses, true);
        if (!IsWithin(LogInterval, _loggedAt))
            LogLosses();
        _warnings = [.. new[] { _obstacle, IsWithin(WarningTime, _lostAt) ? losses : null }.OfType<string>()];
    }

    /// <summary>Logs the last counts when the process stops. Records that still wait are lost.</summary>
    public void Finish(LostRecords kernel)
    {
        OutputCounts output = writer?.Counts ?? default;
        _losses = Describe(kernel, output.Lost + output.Waiting);
        LogLosses();
    }

    private void FollowOutput(OutputCounts output)
    {
        if (output.Waiting == 0 || output.Written != _written)
            (_written, _progressAt) = (output.Written, time.GetTimestamp());
        string? cause = writer?.Failure ?? (IsWithin(BlockedAfter, _progressAt) ? null : "it is blocked");
        _obstacle = cause is null ? null : $"the connection log cannot write to {writer?.SinkName}: {cause}";
    }

    private void LogLosses()
    {
        if (_losses is null || _losses == _loggedLosses)
            return;
        (_loggedLosses, _loggedAt) = (_losses, time.GetTimestamp());
        log.LogWarning("{Warning}", _losses);
    }

    private bool IsWithin(TimeSpan span, long? since) => since is { } at && time.GetElapsedTime(at) < span;

    private string? Describe(LostRecords kernel, long unwritten)
    {
        if (kernel == default && unwritten == 0)
            return null;
        (ulong Count, string Cause)[] losses =
        [
            ((ulong)unwritten, $"that {writer?.SinkName} did not take"), (kernel.BufferFull, "while the kernel's buffer was full"),
            (kernel.Flood, "in floods of refused or incomplete connections"),
        ];
        return "the connection log has lost records; in all, "
            + string.Join(", ", losses.Where(loss => loss.Count > 0).Select(loss => $"{loss.Count} {loss.Cause}"));
    }
}
