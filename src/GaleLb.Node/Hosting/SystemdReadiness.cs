using GaleLb.Configuration;
using GaleLb.Platform;

namespace GaleLb.Node.Hosting;

/// <summary>Reports readiness to systemd once the node takes clients, so that a deployment stops the next node no earlier.</summary>
internal sealed class SystemdReadiness(SystemdNotifier systemd, TimeProvider time, NodeLog log)
{
    /// <summary>
    /// A machine must also boot without its server or the replicas. With default settings, this is enough for two failed checks and the
    /// heartbeats of the probation.
    /// </summary>
    public static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(8);

    /// <summary>Waits for <paramref name="admitted"/> and reports readiness, unless the node stops first.</summary>
    public async Task ReportAsync(Task admitted, string status, CancellationToken stop)
    {
        await Task.WhenAny(admitted, Task.Delay(WaitMax, time, stop));
        if (stop.IsCancellationRequested)
            return;
        if (!admitted.IsCompleted)
            log.Warn($"the node is not routable after {DurationText.Format(WaitMax)}; gale-node reports to systemd that it has started");
        if (systemd.Ready(status) is { } failure)
            log.Warn(failure);
    }
}
