using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Platform;
using GaleLb.State.Log;
using GaleLb.State.Scheduling;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>
/// Lets the kernel open connections for services with the scheduler first until <see cref="FirstScheduler.Lease"/> after a moment at which
/// it had the cluster's newest table. The deadline is in the kernel, so it also passes if this process is dead.
/// </summary>
/// <remarks>It also runs without such a service, so that a new one finds a valid deadline.</remarks>
/// <param name="keeps">Whether without_quorum is "keep".</param>
internal sealed class WriterLease(
    IReplica replica, ITableSource tables, IFlowAdmission kernel, bool keeps, TimeProvider time, ILogger<WriterLease> log)
    : PeriodicWork(WorkThread.Interval, time, log, Work.Leases)
{
    private static readonly TimeSpan RenewalInterval = TimeSpan.FromMilliseconds(400);
    private static readonly TimeSpan BarrierTimeout = TimeSpan.FromSeconds(1);

    /// <summary>What the leader had committed when this replica asked, and when that was; null once the kernel has it.</summary>
    private (LogIndex Index, long At)? _awaited;

    /// <summary>When the kernel was last known to have the newest table; null if not yet.</summary>
    private long? _confirmedAt;

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        // No other replica can choose another writer.
        if (keeps || replica.Membership.Members.Length == 1)
        {
            kernel.AdmitWriters(null);
            _confirmedAt = null;
            return;
        }

        bool isDue = _confirmedAt is not { } last || Time.GetElapsedTime(last) >= RenewalInterval;
        if (_awaited is null && isDue && replica.Status.LeaderContact)
            _awaited = await AskAsync(stop);
        if (_awaited is not var (index, at) || tables.View.KernelIndex < index)
            return;
        (_awaited, _confirmedAt) = (null, at);
        if (FirstScheduler.Lease - Time.GetElapsedTime(at) is { Ticks: > 0 } left)
            kernel.AdmitWriters(left);
    }

    private async Task<(LogIndex Index, long At)?> AskAsync(CancellationToken stop)
    {
        long asked = Time.GetTimestamp();
        using TimeLimit timeout = new(BarrierTimeout, Time, stop);
        try
        {
            return (await replica.ReadBarrierAsync(timeout.Token)).Index is { } index ? (index, asked) : null;
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            // No majority has confirmed a leader. The next round asks again.
            return null;
        }
    }
}
