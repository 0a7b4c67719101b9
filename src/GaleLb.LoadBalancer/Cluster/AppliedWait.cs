using System.Collections.Immutable;
using GaleLb.Consensus;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>
/// The addresses of members by whether their kernels forward by a change. <paramref name="Missing"/> includes
/// <paramref name="Unreachable"/>.
/// </summary>
internal sealed record AppliedReport(ImmutableArray<string> AppliedOn, ImmutableArray<string> Missing, ImmutableArray<string> Unreachable);

/// <summary>Waits until the kernels of all reachable members forward by a change. Members that have not joined yet are ignored.</summary>
internal sealed class AppliedWait(IStatusSource replica, IKernelProgress kernels, TimeProvider time)
{
    private volatile Task _asking = Task.CompletedTask;

    public async Task<AppliedReport> WaitAsync(LogIndex index, TimeSpan limit, CancellationToken cancellation)
    {
        long started = time.GetTimestamp();
        while (true)
        {
            AppliedReport report = Check(index);
            string[] behind = Behind(report);
            if (behind.Length == 0 || time.GetElapsedTime(started) >= limit)
                return report;
            await kernels.AskAgainAsync(behind, cancellation);
        }
    }

    /// <summary>Also waits for a later entry that completes the change.</summary>
    /// <param name="findCompletion">Returns an index at which the change is complete; null if there is none yet.</param>
    public async Task<AppliedReport> WaitAsync(
        LogIndex index, Func<LogIndex?> findCompletion, TimeSpan limit, CancellationToken cancellation)
    {
        long started = time.GetTimestamp();
        LogIndex? completion;
        while ((completion = findCompletion()) is null && time.GetElapsedTime(started) < limit)
            await kernels.AskAgainAsync([], cancellation);
        return await WaitAsync(completion ?? index, limit - time.GetElapsedTime(started), cancellation);
    }

    /// <summary>
    /// Counts reachable members that still forward by an earlier state. Does not wait, but requests their indexes again for the next call.
    /// </summary>
    public int CountBehind(LogIndex index)
    {
        string[] behind = Behind(Check(index));
        if (behind.Length > 0 && _asking.IsCompleted)
            _asking = kernels.AskAgainAsync(behind, CancellationToken.None);
        return behind.Length;
    }

    private static string[] Behind(AppliedReport report) => [.. report.Missing.Except(report.Unreachable, StringComparer.Ordinal)];

    private AppliedReport Check(LogIndex index)
    {
        var members = replica.Status.Membership.Members.Where(m => !m.Vacant).Select(m => (m.Address, Index: kernels.IndexOf(m))).ToArray();
        return new AppliedReport(
            [.. members.Where(m => m.Index >= index).Select(m => m.Address)],
            [.. members.Where(m => m.Index is null || m.Index < index).Select(m => m.Address)],
            [.. members.Where(m => m.Index is null).Select(m => m.Address)]);
    }
}
