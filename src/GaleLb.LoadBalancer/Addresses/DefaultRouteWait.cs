using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Probes;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Paths;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>
/// Delays the first readiness of a replica that lacks a default route which another one has. Meanwhile it adds that fault to the results of
/// the paths, so that the replica counts as degraded before a client has failed. It never ends the readiness. Thread-safe.
/// </summary>
internal sealed class DefaultRouteWait(IPathReach paths, IPublicObserver observer, IStateSource store, TimeProvider time) : IPathReach
{
    /// <summary>Routers usually advertise themselves within this time. After it, the replica may be meant to have no such route.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly long _startedAt = time.GetTimestamp();

    /// <summary>The service addresses that wait for the route; null before the first look. None is added later.</summary>
    private volatile IPAddress[]? _waiting;
    private bool _hasBegun;

    public bool HearsNoNode => paths.HearsNoNode;

    public IEnumerable<string> Unprobed => paths.Unprobed;

    public ImmutableSortedDictionary<IPAddress, AddressAccess>? Access
    {
        get
        {
            ImmutableSortedDictionary<IPAddress, AddressAccess> all = paths.Access ?? ReplicaFitness.Unknown.Addresses;
            foreach (IPAddress address in _waiting ?? [])
                all = all.SetItem(address, all.GetValueOrDefault(address) with { Unrouted = ClientOf(address) });
            return all;
        }
    }

    public IEnumerable<Finding> Findings => _waiting is { Length: > 0 } waiting ? [Describe(waiting)] : [];

    public ImmutableSortedDictionary<string, ServiceReach>? ReadReach() => paths.ReadReach();

    /// <summary>Returns whether this replica may take clients. Called while it is ready in all other respects.</summary>
    /// <param name="hasSources">Its source addresses would bring it the answers for open connections, so all addresses wait.</param>
    public bool Admits(Func<FitnessView> readFitness, bool hasSources)
    {
        lock (_gate)
        {
            if (_waiting is { Length: 0 })
                return true;
            ClusterState state = store.State;
            FitnessView view = readFitness() with { Drained = state.DrainedMembers };
            IPAddress[] waiting = time.GetElapsedTime(_startedAt) < WaitMax ? FindWaiting(view, state) : [];
            _waiting = waiting;
            // The announcer leaves out the addresses for which this replica is replaced.
            ILookup<IpKey, string> services = ServiceAddresses.ServicesAt(state);
            bool mayServeOthers = !hasSources || ServiceAddresses.NeedSourcesAtHome(state);
            return _hasBegun |= Array.TrueForAll(
                waiting, address => mayServeOthers && view.IsReplaced(services[IpKey.Of(address)], wasReplaced: false, address));
        }
    }

    private static IPAddress ClientOf(IPAddress address) => IPublicObserver.Elsewhere(address.AddressFamily);

    private static Finding Describe(IPAddress[] waiting) => new(
        FindingCode.InterfaceFault,
        $"this replica has no default route for the clients of {AddressFindings.List(waiting.Select(address => address.ToString()))}, "
        + "and leaves them to a replica that has one; add the route, or check the router's advertisements")
    { Subject = "default route" };

    private static bool CanStandIn(ReplicaFitness other, ReplicaFitness own)
    {
        bool reachesLess = own.Services.Any(service => service.Value.Outdoes(other.Of(service.Key)));
        return other is { TakesAddresses: true, IsOutdated: false } && !reachesLess && !own.HasBetterAccess(other, address: null);
    }

    private IPAddress[] FindWaiting(FitnessView view, ClusterState state)
    {
        ReplicaFitness[] standIns = [.. view.Others.Keys.Select(view.Of).Where(other => CanStandIn(other, view.Own))];
        IEnumerable<IPAddress> candidates = _waiting ?? ServiceAddresses.Of(state).Values;
        IPAddress[] waiting = [.. candidates.Where(at => IsServedElsewhere(at) && !observer.HasRoute(at, ClientOf(at)))];
        if (_waiting is not null || waiting.Length == 0)
            return waiting;
        // Specific routes through a public gateway may be all that the clients need.
        IPAddress[] gateways = [.. observer.ReadNeighbours().SelectMany(link => link.Gateways)];
        return Array.FindAll(waiting, at => !Array.Exists(gateways, gateway => gateway.AddressFamily == at.AddressFamily));

        bool IsServedElsewhere(IPAddress address) =>
            Array.Exists(standIns, other => other.Addresses.GetValueOrDefault(address) is { HasDefaultRoute: true, IsImpaired: false });
    }
}
