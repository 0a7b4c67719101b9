using System.Collections.Immutable;
using System.Net;
using GaleLb.Checks;
using GaleLb.Node.Heartbeats;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Checks;

/// <summary>Runs a check, and beside it tries the ports to which pending changes would send clients.</summary>
/// <param name="own">See <see cref="CheckRunner.Own"/>.</param>
internal sealed class NewPortCheck(IServiceCheck check, ImmutableArray<PortTarget> ports, ImmutableArray<IPAddress> own)
    : IServiceCheck, IDisposable
{
    /// <summary>A port is tried only while it refuses, because some servers block clients that say nothing.</summary>
    private volatile (PortTarget Port, CheckResult Result)[] _refused = [.. ports.Select(port => (port, CheckResult.Passed))];

    /// <summary>How long a silent port can delay a round; null for the whole timeout.</summary>
    public (TimeSpan Wait, TimeProvider Time)? Limit { get; init; }

    public ImmutableArray<PortTarget> Closed => [.. _refused.Select(one => one.Port)];

    public async Task<ServiceReport> CheckAsync(CancellationToken cancellationToken)
    {
        Task tried = TryPortsAsync(cancellationToken);
        try
        {
            return await check.CheckAsync(cancellationToken);
        }
        finally
        {
            await tried;
        }
    }

    /// <summary>Returns the report with the services whose new port has refused. One refusal counts, and only for its service.</summary>
    public ServiceReport AddRefusals(ServiceReport report)
    {
        if (_refused.Length == 0 || report.Status != ServingStatus.Serving)
            return report;
        string[] services = [.. _refused.Select(one => one.Port.Service)];
        return report with
        {
            NotServing = [.. report.NotServing.Union(services)],
            Draining = [.. report.Draining.Except(services)],
            Detail = string.Join("; ", _refused.Select(one => one.Result.Detail).Prepend(report.Detail).Except([""])),
        };
    }

    public void Dispose() => (check as IDisposable)?.Dispose();

    private async Task TryPortsAsync(CancellationToken timeout)
    {
        using CancellationTokenSource limit = Limit is var (wait, time) ? new(wait, time) : new();
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, timeout);
        (PortTarget Port, CheckResult Result)[] results = await Task.WhenAll(
            _refused.Select(async one => (one.Port, await CheckRunner.ConnectAsync(one.Port.EndPoint, own, either.Token))));
        // Silence proves nothing: a firewall may admit only the replicas there.
        _refused = [.. results.Where(one => one.Result.Outcome == CheckOutcome.Failed)];
    }
}
