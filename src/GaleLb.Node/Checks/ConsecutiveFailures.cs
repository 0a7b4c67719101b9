using System.Collections.Immutable;
using GaleLb.Checks;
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
    /// <summary>One pass is enough here, because the leader counts the passed heartbeats.</summary>
    private readonly CountingRule _rule = new(Rise: 1, fall);
    private readonly Dictionary<string, CheckCounter> _counters = new(StringComparer.Ordinal);
    private bool _isPending;

    /// <summary>Returns the report for a check with this <paramref name="result"/>.</summary>
    /// <param name="services">The names of the checked services; empty for the node as a whole.</param>
    /// <param name="begun">When the check began.</param>
    public ServiceReport Count(ServiceReport result, ImmutableArray<string> services, TimeSpan begun = default)
    {
        ServiceReport report = CountFinished(result, services, begun);
        // A service keeps its state until it has a result. Without one, it asks for a drain, which is neither a pass nor a failure.
        string[] draining = [.. result.Awaited.Where(service => StateOf(service) is null or CheckOutcome.Draining)];
        ImmutableArray<string> awaited = [.. result.Awaited.Where(service => StateOf(service) == CheckOutcome.Failed).Union(draining)];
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

    /// <summary>Returns the time from the start of the last check to that of the next.</summary>
    /// <remarks>All services are checked together, so an early check must bring none of them closer to a failure than it allows.</remarks>
    public TimeSpan FindWait(ImmutableArray<string> services, TimeSpan interval, TimeSpan timeout, TimeSpan now)
    {
        CheckCounter[] all = [.. services.DefaultIfEmpty("").Select(service => _counters.GetValueOrDefault(service))];
        CheckCounter[] contradicted = Array.FindAll(all, counter => counter.IsContradicted);
        if (contradicted.Length > 0)
            return contradicted.Max(WaitOf);
        return Array.TrueForAll(all, counter => counter.State == CheckOutcome.Failed) ? all.Min(WaitOf) : interval;

        TimeSpan WaitOf(CheckCounter counter) => counter.FindWait(interval, timeout, now) ?? interval;
    }

    private ServiceReport CountFinished(ServiceReport result, ImmutableArray<string> services, TimeSpan begun)
    {
        if (services.IsEmpty)
            services = [""];
        ImmutableArray<string> failing = result.Status == ServingStatus.Serving ? result.NotServing : services;
        foreach (string service in services.Except(result.Unfinished))
        {
            CheckOutcome outcome = failing.Contains(service) ? CheckOutcome.Failed : CheckOutcome.Passed;
            CheckCounter counter = _counters.GetValueOrDefault(service);
            _counters[service] = counter.After(result.Draining.Contains(service) ? CheckOutcome.Draining : outcome, _rule, begun);
        }

        ImmutableArray<string> draining = [.. failing.Where(service => StateOf(service) == CheckOutcome.Draining)];
        ImmutableArray<string> counted = [.. failing.Where(service => StateOf(service) != CheckOutcome.Passed)];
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
    public bool IsPassing(string service) => StateOf(service) is CheckOutcome.Passed or CheckOutcome.Draining;

    /// <summary>Forgets the results of all other services, whose checks have changed. Their next failure counts at once.</summary>
    public void Keep(IEnumerable<string> services)
    {
        foreach (string service in _counters.Keys.Except(services).ToArray())
            _counters.Remove(service);
    }

    private CheckOutcome? StateOf(string service) => _counters.GetValueOrDefault(service).State;

    private void LogPending(ServiceReport result, ImmutableArray<string> failing, ImmutableArray<string> counted)
    {
        bool wasPending = _isPending;
        _isPending = counted.Length < failing.Length;
        if (_isPending && !wasPending)
            pending($"service check failed: {result.Detail}; the node is reported as not serving after {fall} consecutive failures");
    }
}
