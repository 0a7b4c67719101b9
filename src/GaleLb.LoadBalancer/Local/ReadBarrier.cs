using GaleLb.Consensus;
using GaleLb.Platform;

namespace GaleLb.LoadBalancer.Local;

/// <summary>Makes reads linearizable: waits until this replica has applied everything that was committed when the read began.</summary>
internal static class ReadBarrier
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(20);

    /// <summary>Returns false if no leader confirmed the read in time.</summary>
    public static async Task<bool> PassAsync(IReplica replica, TimeProvider time, CancellationToken cancellation)
    {
        using TimeLimit timeout = new(Timeout, time, cancellation);
        try
        {
            while ((await replica.ReadBarrierAsync(timeout.Token)).Index is null)
                await Task.Delay(RetryDelay, time, timeout.Token);
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }
}
