using System.Collections.Immutable;
using GaleLb.Checks;
using GaleLb.Configuration.Options;
using GaleLb.Node.Heartbeats;
using GaleLb.State.Services;
using ServingStatus = GaleLb.Rpc.V1.ServingStatus;

namespace GaleLb.Node.Checks;

/// <summary>Lets a service go on passing while its database is full, or refuses the login of the check.</summary>
internal sealed class DatabaseLogins(HealthCheckOptions settings)
{
    private readonly Dictionary<string, (LoginHistory History, bool IsKept)> _services = new(StringComparer.Ordinal);
    private volatile LoginResult[] _latest = [];

    /// <summary>What the checks have found so far. Thread-safe.</summary>
    public ImmutableArray<LoginResult> Latest => [.. _latest];

    /// <summary>Returns the result of a round without the failures that do not count.</summary>
    /// <param name="services">The names of the checked services.</param>
    /// <param name="isPassing">Whether a service passes so far.</param>
    public ServiceReport Take(ServiceReport result, ImmutableArray<string> services, Func<string, bool> isPassing, TimeSpan now)
    {
        foreach ((string service, CheckResult answer) in result.Answers.Where(one => !result.Unfinished.Contains(one.Service)))
        {
            // A round can take the result of a slow check an interval late.
            LoginHistory history = _services.GetValueOrDefault(service).History ?? new(settings.Fall, settings.Timeout + settings.Interval);
            _services[service] = (history, history.Take(answer, isPassing(service), now));
        }

        string[] answered = [.. result.Answers.Select(one => one.Service)];
        _latest = [.. answered.Select(service => _services[service].History.Report(service, TimeSpan.Zero))];
        string[] kept = Array.FindAll(answered, service => _services[service].IsKept);
        ImmutableArray<string> failing = result.Status == ServingStatus.Serving ? result.NotServing : services;
        return kept.Length == 0 ? result : result with { Status = ServingStatus.Serving, NotServing = [.. failing.Except(kept)] };
    }

    /// <summary>Forgets all other services, whose checks have changed.</summary>
    public void Keep(IEnumerable<string> services)
    {
        foreach (string service in _services.Keys.Except(services).ToArray())
            _services.Remove(service);
    }
}
