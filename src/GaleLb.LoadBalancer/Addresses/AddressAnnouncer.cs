using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Addresses;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State.Addresses;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>
/// Offers all service addresses to the local routing daemon while this replica is ready. Runs only with failover = "bgp".
/// </summary>
/// <param name="forwardAfterStop">How long the kernel opens connections after this process has stopped.</param>
internal sealed class AddressAnnouncer(
    ClusterMachine machine, IDataPlane dataPlane, Func<bool> isReady, TimeSpan forwardAfterStop, TimeProvider time,
    ILogger<AddressAnnouncer> log)
    : PeriodicWork(Interval, time, log)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly Lock _gate = new();
    private ImmutableSortedDictionary<string, ServiceRecord>? _services;
    private ImmutableArray<IPAddress> _addresses = [];
    private bool _hasBeenReady;
    private bool _isOffered;
    private bool _isStopping;

    /// <summary>
    /// Called before this replica stops. If the kernel forwards long enough, the addresses stay: connections end when routers send them
    /// elsewhere, and the process may only be restarting. Otherwise they are withdrawn, and the task completes when routers know.
    /// </summary>
    public Task StopAsync()
    {
        bool staysReachable = forwardAfterStop == Timeout.InfiniteTimeSpan || forwardAfterStop >= RoutedAddresses.Lifetime;
        lock (_gate)
        {
            _isStopping = true;
            if (!_isOffered)
                return Task.CompletedTask;
            if (staysReachable)
            {
                Log.LogInformation(
                    "Service addresses leave lo in {Seconds} s, unless gale-lb is back by then", RoutedAddresses.Lifetime.TotalSeconds);
                return Task.CompletedTask;
            }

            Offer(isOffered: false);
        }

        return Task.Delay(RoutedAddresses.Withdrawal, Time);
    }

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        lock (_gate)
        {
            if (_isStopping)
                return ValueTask.CompletedTask;
            bool ready = isReady();
            _hasBeenReady |= ready;
            // During the start, the kernel still forwards for an earlier process, whose addresses may be there.
            if (_hasBeenReady || !dataPlane.TakesNewFlows)
                Offer(ready);
        }

        return ValueTask.CompletedTask;
    }

    private void Offer(bool isOffered)
    {
        State.ClusterState state = machine.State;
        if (!ReferenceEquals(state.Services, _services))
            (_services, _addresses) = (state.Services, [.. ServiceAddresses.Of(state).Values]);
        TimeSpan until = isOffered ? dataPlane.LeaseClock + (Interval * 4) : TimeSpan.Zero;
        dataPlane.RouteAddresses([.. _addresses.Select(a => new ServiceAddressLease(a, until))]);
        if (isOffered == _isOffered)
            return;
        _isOffered = isOffered;
        Log.LogInformation("Service addresses are {Where}", isOffered ? "on lo, for the routing daemon" : "not on lo any more");
    }
}
