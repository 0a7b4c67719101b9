using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Node.Heartbeats;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Checks;

/// <summary>Runs the new checks of services that hold their change. The results do not change the node's health.</summary>
internal sealed class TrialChecks : IAsyncDisposable
{
    private readonly NodeOptions _options;
    private readonly NodeChecks _checks;
    private volatile string[] _services = [];
    private volatile ServiceReport _report = ServiceReport.Serving;

    public TrialChecks(NodeOptions options, TimeProvider time, Action<string> log)
    {
        _options = options;
        _checks = new NodeChecks(options, time, report => _report = report, line => log($"for a pending change: {line}"));
    }

    /// <summary>Starts or ends the checks, and waits for the first result.</summary>
    public async Task UseAsync(IReadOnlyCollection<ServiceConfig> trials, IPAddress own, CancellationToken cancellation)
    {
        ServiceConfig[] mine = CheckPlan.Mine(_options, trials);
        if (mine.Length == 0)
            await _checks.DisposeAsync();
        else
            await _checks.UseAsync(mine, own, cancellation);
        _services = [.. mine.Select(service => service.Name)];
    }

    /// <summary>Returns null if there is no trial.</summary>
    public TrialResults? Read() => (_services, _report) switch
    {
        ([], _) => null,
        (var services, { Status: ServingStatus.Serving } report) => new() { Passed = { services.Except(report.NotServing) } },
        _ => new(),
    };

    public ValueTask DisposeAsync() => _checks.DisposeAsync();
}
