namespace GaleLb.Node.Keeping;

/// <summary>Decides when the keeper ends.</summary>
internal static class KeeperWatch
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>The replicas must end connections first, because they reset the clients. An election can delay them.</summary>
    public static readonly TimeSpan Margin = TimeSpan.FromSeconds(10);

    /// <summary>Waits until the setup is no longer needed, and returns the reason.</summary>
    public static async Task<string> WaitAsync(Func<bool> hasConnections, ulong graceMs, TimeProvider time, CancellationToken stop)
    {
        long started = time.GetTimestamp();
        while (hasConnections())
        {
            if ((time.GetElapsedTime(started) - Margin).TotalMilliseconds >= graceMs)
                return "flow_grace has passed";
            await Task.Delay(Interval, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (stop.IsCancellationRequested)
                return "a signal has ended the wait for open connections";
        }
        return "the last connection has ended";
    }
}
