using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Addresses;
using GaleLb.LoadBalancer.Copies;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State.Addresses;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>
/// Offers service addresses to the local routing daemon while this replica is ready, except those that another replica serves better, and
/// those that are withdrawn for lack of nodes. Runs only with failover = "bgp".
/// </summary>
/// <param name="forwardAfterStop">How long the kernel opens connections after this process has stopped.</param>
internal sealed class AddressAnnouncer(
    MemberId self, StateStore store, IDataPlane dataPlane, LatestFitness latestFitness, ICopyFlusher copies, Func<bool> isReady,
    TimeSpan forwardAfterStop, TimeProvider time, ILogger<AddressAnnouncer> log)
    : PeriodicWork(Interval, time, log, Work.Leases)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    /// <summary>A replica that does not answer delays a planned change of routes by this time.</summary>
    private static readonly TimeSpan TellingTimeout = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private ImmutableSortedDictionary<string, ServiceRecord>? _services;
    private ImmutableArray<(IPAddress Address, IEnumerable<string> Services)> _addresses = [];

    /// <summary>The addresses that are withdrawn because another replica serves them better, or this one is cut off.</summary>
    private HashSet<IPAddress> _yielded = [];
    private bool _hasBeenReady;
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

            Offer(isOffered: false);
        }

        await Task.Delay(RoutedAddresses.Withdrawal, Time);
    }

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        if (_isStopping)
            return;
        bool ready = isReady(), isRelieved = IsRelieved(), isLeaving = _isOffered && isRelieved;
        if (ready && _isOffered == isRelieved)
            await PrepareChangeAsync();
        lock (_gate)
        {
            if (_isStopping)
                return;
            _hasBeenReady |= ready;
            // During the start, the kernel still forwards for an earlier process, whose addresses may be there.
            if (_hasBeenReady || !dataPlane.TakesNewFlows)
                Offer(ready && !isRelieved);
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

    /// <summary>Whether this replica leaves all clients to others. A drained one serves only while no other does.</summary>
    private bool IsRelieved()
    {
        FitnessView fitness = latestFitness.View with { Drained = store.State.DrainedMembers };
        if (!fitness.Drained.Contains(self))
            return fitness.YieldsAll;
        return _isOffered ? fitness.HasRelief : !fitness.IsLastResort;
    }

    private void Offer(bool isOffered)
    {
        State.ClusterState state = store.State;
        if (!ReferenceEquals(state.Services, _services))
        {
            ILookup<IpKey, string> services = ServiceAddresses.ServicesAt(state);
            (_services, _addresses) = (state.Services, [.. ServiceAddresses.Of(state).Select(a => (a.Value, services[a.Key]))]);
        }

        Yield();
        TimeSpan until = isOffered ? dataPlane.LeaseClock + (Interval * 4) : TimeSpan.Zero;
        HashSet<IPAddress> withdrawn = [.. _yielded, .. state.WithdrawnAddresses];
        dataPlane.RouteAddresses(
            [.. _addresses.Select(a => new ServiceAddressLease(a.Address, withdrawn.Contains(a.Address) ? TimeSpan.Zero : until))]);
        if (isOffered == _isOffered)
            return;
        _isOffered = isOffered;
        Log.LogInformation("Service addresses are {Where}", isOffered ? "on lo, for the routing daemon" : "not on lo any more");
    }

    private void Yield()
    {
        FitnessView fitness = latestFitness.View;
        if (_yielded.Count == 0 && !fitness.Own.IsImpaired)
            return;
        HashSet<IPAddress> yielded = [.. _addresses.Where(a => Yields(a.Address, a.Services)).Select(a => a.Address)];
        string reason = fitness.CutOff.IsEmpty ? "another replica serves it better" : "this replica reaches neither a leader nor a node";
        foreach (IPAddress address in yielded.Except(_yielded))
            Log.LogWarning("Service address {Address} is withdrawn here, because {Reason}", address, reason);
        foreach (IPAddress address in _yielded.Except(yielded))
            Log.LogInformation("Service address {Address} is no longer withdrawn here", address);
        _yielded = yielded;

        bool Yields(IPAddress at, IEnumerable<string> services) =>
            services.All(fitness.CutOff.Contains) || fitness.IsReplaced(services, _yielded.Contains(at), at);
    }
}
