using System.Net;
using GaleLb.Api;
using GaleLb.Kube.Model;
using GaleLb.Platform;

namespace GaleLb.Kube.Reconciling;

/// <summary>Tells the replica whether this instance follows its cluster. GaleLB raises a finding if no instance does.</summary>
/// <param name="problem">Returns why the cluster cannot be followed; null if nothing has failed.</param>
/// <param name="nodes">Returns <see cref="ControllerRequest.Nodes"/>.</param>
internal sealed class Reporter(
    BalancerClient client, Func<string?> problem, Func<IReadOnlyDictionary<string, string>?> nodes, LineLog log, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private string? _logged;

    public async Task RunAsync(CancellationToken stop)
    {
        while (true)
        {
            await Task.Delay(Interval, time, stop);
            await RoundAsync(stop);
        }
    }

    internal async Task RoundAsync(CancellationToken stop)
    {
        try
        {
            string? failure = problem() is { } text ? ShortText.Of(text, ControllerRequest.ProblemLengthMax) : null;
            await client.ReportAsync(new ControllerRequest(failure, failure is null ? nodes() : null), stop);
            _logged = null;
        }
        catch (HttpRequestException e)
        {
            // Status 404 is normal: the group does not exist yet.
            if (e.StatusCode != HttpStatusCode.NotFound && e.Message != _logged)
                log.Warn($"cannot report to the replica: {e.Message}");
            _logged = e.Message;
        }
    }
}
