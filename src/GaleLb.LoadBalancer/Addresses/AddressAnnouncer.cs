using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Addresses;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Copies;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>
/// Puts the service addresses of the last <see cref="ServingDecision"/> on lo, where the routing daemon finds them. It tells the other
/// replicas before a planned change. Runs only with failover = "bgp".
/// </summary>
/// <param name="forwardAfterStop">How long the kernel opens connections after this process has stopped.</param>
internal sealed class AddressAnnouncer(
    IServiceAddresses dataPlane, LatestFitness latest, ICopyFlusher copies, TimeSpan forwardAfterStop, TimeProvider time,
    ILogger<AddressAnnouncer> log)
    : PeriodicWork(ServingMonitor.Interval, time, log, Work.Leases)
{
    /// <summary>A replica that does not answer delays a planned change of routes by this time.</summary>
    private static readonly TimeSpan TellingTimeout = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private ImmutableSortedDictionary<IPAddress, string> _logged = ServingDecision.Starting.Withheld;
    private volatile bool _isOffered;
    private volatile bool _isStopping;

    /// <summary>Whether this replica offers addresses.</summary>
    public bool IsOffering => _isOffered;

    /// <summary>
    /// Called before this replica stops. If the kernel forwards long enough, the addresses stay: connections end when routers send them
    /// elsewhere, and the process may only be restarting. Otherwise they are withdrawn, and the task completes when routers know.
    /// </summary>
    public async Task StopAsync()
    {
        bool staysReachable = forwardAfterStop == Timeout.InfiniteTimeSpan || forwardAfterStop >= RoutedAddresses.Lifetime;
        if (_isOffered && !staysReachable)
            await PrepareChangeAsync();
        lock (_gate)
        {
            _isStopping = true;
            if (!_isOffered)
                return;
            if (staysReachable)
            {
                Log.LogInformation(
                    "Announced service addresses leave lo in {Seconds} s, unless gale-lb is back by then",
                    RoutedAddresses.Lifetime.TotalSeconds);
                return;
            }

            Offer(latest.Decision with { Unrouted = "this replica stops" });
        }

        await Task.Delay(RoutedAddresses.Withdrawal, Time);
    }

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        if (_isStopping)
            return;
        ServingDecision decision = latest.Decision;
        bool isLeaving = _isOffered && decision.IsRelieved;
        if (isLeaving || (!_isOffered && decision.Unrouted is null))
            await PrepareChangeAsync();
        lock (_gate)
        {
            if (_isStopping)
                return;
            Offer(decision);
        }

        if (isLeaving)
            await copies.FlushUntilAsync(Task.Delay(RoutedAddresses.Withdrawal, Time, stop));
    }

    /// <summary>Routers spread all connections anew, so each replica can get some that are too young to have been copied.</summary>
    private async Task PrepareChangeAsync()
    {
        dataPlane.ExpectCopies();
        await copies.AnnounceRouteChangeAsync().WaitAsync(TellingTimeout, Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void Offer(ServingDecision decision)
    {
        if (decision.Routes is not { } routes)
            return;
        LogWithheld(decision.Withheld);
        if (decision.PausesResets)
            dataPlane.PauseResets();
        bool isOffered = decision.Unrouted is null;
        // Routers can learn of these routes at any moment, and then bring connections that are too young to have been copied.
        if (isOffered && latest.View.Own.LacksSession)
            dataPlane.ExpectCopies();
        TimeSpan until = isOffered ? dataPlane.LeaseClock + (ServingMonitor.Interval * 4) : TimeSpan.Zero;
        dataPlane.RouteAddresses(
            [.. routes.Select(route => new ServiceAddressLease(route.Address, route.IsOffered ? until : TimeSpan.Zero))]);
        if (isOffered == _isOffered)
            return;
        _isOffered = isOffered;
        if (isOffered)
            Log.LogInformation("Service addresses are on lo, for the routing daemon");
        else
            Log.LogInformation("Service addresses are not on lo any more: {Reason}", decision.Unrouted);
    }

    private void LogWithheld(ImmutableSortedDictionary<IPAddress, string> withheld)
    {
        foreach ((IPAddress address, string reason) in withheld.RemoveRange(_logged.Keys))
            Log.LogWarning("Service address {Address} is withdrawn here, because {Reason}", address, reason);
        foreach (IPAddress address in _logged.Keys.Except(withheld.Keys))
            Log.LogInformation("Service address {Address} is no longer withdrawn here", address);
        _logged = withheld;
    }
}
