using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>Has the table written again if an introduction changes the decision about shared machines, but not the state.</summary>
internal sealed class MachineSharingMonitor(
    MachineSharing sharing, TableReconciler tables, TimeProvider time, ILogger<MachineSharingMonitor> log)
    : PeriodicWork(TimeSpan.FromSeconds(1), time, log)
{
    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        if (tables.View.InKernel && sharing.IsOutdated)
            tables.Wake();
        return ValueTask.CompletedTask;
    }
}
