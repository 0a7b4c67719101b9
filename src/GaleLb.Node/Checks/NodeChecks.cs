using System.Collections.Immutable;
using System.Net;
using GaleLb.Checks;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane;
using GaleLb.Node.Forwarding;
using GaleLb.Node.Heartbeats;
using GaleLb.Rpc.V1;
using LoginResult = GaleLb.State.Services.LoginResult;

namespace GaleLb.Node.Checks;

/// <summary>
/// Runs the configured check and keeps its latest result. The checked ports may depend on the cluster's services. So the check starts after
/// the first response to GetConfig, and restarts when the ports change.
/// </summary>
/// <param name="changed">Called when the report changes; from any thread.</param>
/// <param name="log">Writes a line to the log; from any thread.</param>
internal sealed class NodeChecks(NodeOptions options, TimeProvider time, Action<ServiceReport> changed, Action<string> log)
    : IAsyncDisposable
{
    // Kept when the ports change, so that services that are still checked in the same way keep their counts.
    private readonly ConsecutiveFailures _failures = new(options.HealthCheck.Fall, log);
    private readonly DatabaseLogins _logins = new(options.HealthCheck);
    private readonly long _startedAt = time.GetTimestamp();
    private readonly CheckSecrets _secrets = new(options.Security.SecretsDirectory);
    private readonly ServerAdvice _advice = new(options, Listeners.Read, time);
    private readonly UnreachedChecks _unreached = new();
    private ImmutableArray<string> _mine;
    private ImmutableArray<PortTarget> _ports;
    private ImmutableArray<PortTarget> _newPorts;
    private ImmutableArray<IPAddress> _own;
    private ImmutableArray<PortRange> _proxyPorts;
    private Running? _running;

    /// <summary>The last result of the check that <see cref="UseAsync"/> has started.</summary>
    public ServiceReport Latest => _running!.Latest;

    /// <inheritdoc cref="ServiceMonitor.BeforeReturn"/>
    public Func<CancellationToken, Task>? BeforeReturn { get; init; }

    /// <inheritdoc cref="UnreachedChecks.Faults"/>
    public IEnumerable<HostFault> Faults => _unreached.Faults;

    public TimeSpan Now => time.GetElapsedTime(_startedAt);

    /// <summary>
    /// Returns the results of database checks for a heartbeat with this report. Reports follow only changes, but each check has new times.
    /// </summary>
    public IEnumerable<LoginResult> LoginsFor(ServiceReport report)
    {
        ImmutableArray<LoginResult> latest = _logins.Latest;
        TimeSpan now = Now;
        return (report.IsAlike(report with { Logins = latest }) ? latest : report.Logins).Select(login => login.Shift(-now));
    }

    /// <summary>Starts the check for these services, unless it is already running, and waits for its first round.</summary>
    /// <param name="own">The node's own address.</param>
    public async Task<ServiceReport> UseAsync(
        IReadOnlyCollection<ServiceConfig> services, IPAddress own, CancellationToken cancellationToken)
    {
        HealthCheckOptions settings = options.HealthCheck;
        _advice.Use(services, own);
        ImmutableArray<PortTarget> ports = CheckPlan.Ports(options, services, own);
        // They matter only to a node with a check of its own and checks of services.
        ImmutableArray<string> mine = CheckPlan.HasOwnCheck(options) && ports.Any(port => port.Service.Length > 0)
            ? [.. CheckPlan.Mine(options, services).Select(service => service.Name)]
            : [];
        ImmutableArray<IPAddress> addresses = [own, .. NodeServiceAddresses.Wanted(options, services)];
        ImmutableArray<PortRange> proxyPorts = CheckPlan.ProxyPorts(options, services);
        ImmutableArray<PortTarget> newPorts = CheckPlan.NewPorts(options, services, own, ports, _running?.ClosedPorts ?? []);
        if (_running is null || !HasSameTargets() || !HasSameServices())
        {
            await DisposeAsync();
            if (!_ports.IsDefault && !ports.SequenceEqual(_ports))
            {
                string[] unchanged = [.. ports.Intersect(_ports).Select(port => port.Service)];
                _failures.Keep(CheckPlan.HasOwnCheck(options) ? [.. unchanged, ""] : unchanged);
                _logins.Keep(unchanged);
            }

            (_ports, _newPorts, _own, _proxyPorts, _mine) = (ports, newPorts, addresses, proxyPorts, mine);
            _unreached.Use(ports);
            _running = Start(settings);
        }
        await _running.First.WaitAsync(cancellationToken);
        return _running.Latest;

        bool HasSameTargets() => ports.SequenceEqual(_ports) && addresses.SequenceEqual(_own) && proxyPorts.SequenceEqual(_proxyPorts);

        bool HasSameServices() => newPorts.SequenceEqual(_newPorts) && mine.SequenceEqual(_mine);
    }

    public async ValueTask DisposeAsync()
    {
        if (_running is not { } running)
            return;
        _running = null;
        await running.DisposeAsync();
    }

    private Running Start(HealthCheckOptions settings)
    {
        CheckRunner runner = new(_secrets, time) { Own = _own };
        IServiceCheck? own = settings switch
        {
            { Http: { } target } => new HttpServiceCheck(target, runner, _proxyPorts),
            { IsOfMachine: true } => new MachineServiceCheck(settings, new MachineCheckRunner()),
            _ => null,
        };
        // Without ports, as with ranges that have no check, the node counts as serving while it runs.
        IServiceCheck check = new PortServiceCheck(_ports, runner, _proxyPorts)
        {
            Slow = settings.Timeout > settings.Interval ? new(runner, settings.Interval, settings.Timeout, time) : null,
            Unreached = _unreached,
        };
        ImmutableArray<string> services = [.. _ports.Select(port => port.Service)];
        if (own is not null)
            (check, services) = services.IsEmpty ? (own, services) : (new OwnAndServiceChecks(own, check, services), services.Add(""));
        NewPortCheck withNewPorts = new(check, _newPorts, _own)
        {
            Limit = settings.Timeout > settings.Interval ? (settings.Interval, time) : null,
        };
        return new Running(withNewPorts, settings.Timeout, time, Count, changed, BeforeReturn);

        (ServiceReport, TimeSpan) Count(ServiceReport result, TimeSpan took) =>
            (ReportOf(result, begun: Now - took), _failures.FindWait(services, settings.Interval, settings.Timeout, Now));

        ServiceReport ReportOf(ServiceReport result, TimeSpan begun)
        {
            ServiceReport counted = _failures.Count(_logins.Take(result, services, _failures.IsPassing, Now), services, begun);
            counted = WithFailureOfNode(counted);
            bool hasFailure = counted is not { Status: ServingStatus.Serving, NotServing.IsEmpty: true };
            return withNewPorts.AddRefusals(counted) with
            {
                Answers = [],
                MayBeOtherRole = result.MayBeOtherRole && hasFailure,
                HasWrongAnswer = result.HasWrongAnswer && hasFailure,
                // A service whose new port refuses must not keep its verdict.
                Logins = [.. _logins.Latest.ExceptBy(withNewPorts.Closed.Select(port => port.Service), login => login.Service)],
                Warning = _advice.Find(passes: result.Detail.Length == 0),
            };
        }
    }

    /// <summary>Lets the whole node fail if its own check does, or if it fails the checks of all its services.</summary>
    private ServiceReport WithFailureOfNode(ServiceReport report)
    {
        HashSet<string> failed = [.. report.NotServing.Except(report.Draining)];
        bool failsAll = !_mine.IsEmpty && (failed.Contains("") || failed.IsSupersetOf(_mine));
        if (report.Status == ServingStatus.Serving && !failsAll)
            return report;
        // Unlike the checks of other services, these take a node out of an independent service.
        IEnumerable<string> closed = _ports.Where(port => port.IsDefaultUdp && !_unreached.Contains(port)).Select(port => port.Service);
        return report with { Status = ServingStatus.NotServing, NotServing = [.. closed], Draining = [] };
    }

    private sealed class Running : IAsyncDisposable
    {
        private readonly CancellationTokenSource _stop = new();
        private readonly TaskCompletionSource _first = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly NewPortCheck _check;
        private readonly Action<ServiceReport> _changed;
        private readonly Task _run;

        public Running(
            NewPortCheck check, TimeSpan timeout, TimeProvider time, Func<ServiceReport, TimeSpan, (ServiceReport, TimeSpan)> count,
            Action<ServiceReport> changed, Func<CancellationToken, Task>? beforeReturn)
        {
            _check = check;
            _changed = changed;
            ServiceMonitor monitor = new(check, timeout, time, count, Take) { BeforeReturn = beforeReturn };
            _run = monitor.RunAsync(_stop.Token);
        }

        public Task First => _first.Task;

        public ImmutableArray<PortTarget> ClosedPorts => _check.Closed;

        public ServiceReport Latest { get; private set; } = ServiceReport.Serving;

        public async ValueTask DisposeAsync()
        {
            await _stop.CancelAsync();
            await _run.ContinueWith(
                static _ => { }, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            _check.Dispose();
            _stop.Dispose();
        }

        private void Take(ServiceReport report)
        {
            Latest = report;
            _changed(report);
            _first.TrySetResult();
        }
    }
}
