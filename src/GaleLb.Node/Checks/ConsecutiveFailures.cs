using System.Collections.Immutable;
using GaleLb.Node.Heartbeats;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Checks;

/// <summary>
/// Counts consecutive failed checks of each service, and reports a failure after <paramref name="fall"/> of them. A service that has never
/// passed a check fails at once, because it may never have worked.
/// </summary>
/// <param name="pending">Called with a log message when checks begin to fail, but are not reported yet.</param>
internal sealed class ConsecutiveFailures(int fall, Action<string> pending)
{
    private readonly Dictionary<string, int> _failures = new(StringComparer.Ordinal);

    /// <summary>Services that have asked for a drain, and have neither passed a check nor failed since.</summary>
    private readonly HashSet<string> _draining = new(StringComparer.Ordinal);
    private bool _isPending;

    /// <summary>Returns the report for a check with this <paramref name="result"/>.</summary>
    /// <param name="services">The names of the checked services; empty for the node as a whole.</param>
    public ServiceReport Count(ServiceReport result, ImmutableArray<string> services)
    {
        ServiceReport report = CountFinished(result, services);
        // A service keeps its state until it has a result. Without one, it asks for a drain, which is neither a pass nor a failure.
        string[] draining = [.. result.Awaited.Where(service => !_failures.ContainsKey(service) || _draining.Contains(service))];
        ImmutableArray<string> awaited = [.. result.Awaited.Where(service => _failures.GetValueOrDefault(service) >= fall).Union(draining)];
        if (awaited.IsEmpty)
            return report with { Awaited = [] };
        IEnumerable<string> details = awaited.Select(service => $"the check of {service} still runs").Prepend(report.Detail).Except([""]);
        report = report with
        {
            NotServing = [.. report.NotServing.Union(awaited)],
            Draining = [.. report.Draining.Union(draining)],
            Detail = string.Join("; ", details),
            Awaited = awaited,
        };
        bool allHaveFailed = report.NotServing.Length - report.Draining.Length == services.Length;
        return allHaveFailed ? report with { Status = ServingStatus.NotServing, NotServing = [] } : report;
    }

    private ServiceReport CountFinished(ServiceReport result, ImmutableArray<string> services)
    {
        if (services.IsEmpty)
            services = [""];
        ImmutableArray<string> failing = result.Status == ServingStatus.Serving ? result.NotServing : services;
        foreach (string service in services.Except(result.Unfinished))
        {
            int before = _failures.GetValueOrDefault(service, fall - 1);
            // A service that has failed may ask for a drain while it starts.
            bool asks = result.Draining.Contains(service) && before < fall;
            if (asks || !failing.Contains(service))
                _failures[service] = 0;
            else
                _failures[service] = result.Draining.Contains(service) ? before : before + 1;
            if (asks)
                _draining.Add(service);
            else if (!failing.Contains(service) || _failures[service] >= fall)
                _draining.Remove(service);
        }

        ImmutableArray<string> draining = [.. failing.Where(_draining.Contains)];
        ImmutableArray<string> counted = [.. failing.Where(service => _failures[service] >= fall || draining.Contains(service))];
        LogPending(result, failing, counted);
        if (counted.Length == failing.Length && draining.SequenceEqual(result.Draining))
            return result;
        if (counted.IsEmpty)
            return ServiceReport.Serving;
        bool allHaveFailed = counted.Length - draining.Length == services.Length;
        return allHaveFailed
            ? new ServiceReport(ServingStatus.NotServing, [], result.Detail)
            : new ServiceReport(ServingStatus.Serving, counted, result.Detail) { Draining = draining };
    }

    /// <summary>Whether a service has passed a check, and does not count as failed since.</summary>
    public bool IsPassing(string service) => _failures.GetValueOrDefault(service, fall) < fall;

    /// <summary>Forgets the results of all other services, whose checks have changed. Their next failure counts at once.</summary>
    public void Keep(IEnumerable<string> services)
    {
        foreach (string service in _failures.Keys.Except(services).ToArray())
        {
            _failures.Remove(service);
            _draining.Remove(service);
        }
    }

    private void LogPending(ServiceReport result, ImmutableArray<string> failing, ImmutableArray<string> counted)
    {
        bool wasPending = _isPending;
        _isPending = counted.Length < failing.Length;
        if (_isPending && !wasPending)
            pending($"service check failed: {result.Detail}; the node is reported as not serving after {fall} consecutive failures");
    }
}
