using GaleLb.Node.Heartbeats;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Checks;

/// <summary>Checks the node's service periodically and reports each change of the result.</summary>
/// <param name="count">
/// Takes the result of a check and its duration. Returns the report, in which a first failure may not be counted yet, and the time from the
/// start of this check to that of the next.
/// </param>
/// <param name="changed">Called with the first report and after each change, never concurrently.</param>
internal sealed class ServiceMonitor(
    IServiceCheck check, TimeSpan timeout, TimeProvider time, Func<ServiceReport, TimeSpan, (ServiceReport, TimeSpan)> count,
    Action<ServiceReport> changed)
{
    /// <summary>Delays a report in which a service returns and none fails anew; null if nothing has to precede that.</summary>
    public Func<CancellationToken, Task>? BeforeReturn { get; init; }

    /// <summary>Runs until cancelled.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        ServiceReport? last = null;
        while (true)
        {
            long started = time.GetTimestamp();
            ServiceReport result = await CheckAsync(stop);
            (ServiceReport report, TimeSpan wait) = count(result, time.GetElapsedTime(started));
            if (last is not null && BeforeReturn is not null && report.IsBetterThan(last))
                await BeforeReturn(stop);
            if (last is null || !last.IsAlike(report))
            {
                last = report;
                changed(report);
            }
            TimeSpan left = wait - time.GetElapsedTime(started);
            if (left > TimeSpan.Zero)
                await Task.Delay(left, time, stop);
        }
    }

    private async Task<ServiceReport> CheckAsync(CancellationToken stop)
    {
        using CancellationTokenSource limit = new(timeout, time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, stop);
        try
        {
            ServiceReport report = await check.CheckAsync(either.Token);
            stop.ThrowIfCancellationRequested();
            return report;
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return new ServiceReport(ServingStatus.NotServing, [], $"the check did not finish within {timeout.TotalMilliseconds:0} ms");
        }
        // Handle any other failure, such as a temporary lack of file descriptors. If the monitor ended here, its last report would remain
        // valid for ever.
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return new ServiceReport(ServingStatus.NotServing, [], $"the check failed: {e.Message}");
        }
    }
}
