using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.State.Addresses;
using GaleLb.State.Nodes;

namespace GaleLb.Decisions.Serving;

/// <summary>
/// Delays the first readiness of a replica that lacks a default route which another one has. Meanwhile that counts as a fault of its
/// addresses, so that the replica is degraded before a client has failed. It never ends the readiness.
/// </summary>
public sealed record RouteWait
{
    /// <summary>Routers usually advertise themselves within this time. After it, the replica may be meant to have no such route.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromMinutes(10);

    /// <summary>The service addresses that wait for the route, each with a client that has none. None is added later.</summary>
    public ImmutableArray<(IPAddress Address, IPAddress Client)> Waiting { get; private init; } = [];

    /// <summary>Whether the replica may take clients.</summary>
    public bool Admits { get; private init; }

    private bool HasLooked { get; init; }

    /// <summary>Adds the missing routes to the results of the probes.</summary>
    public ImmutableSortedDictionary<IPAddress, AddressAccess> AddTo(ImmutableSortedDictionary<IPAddress, AddressAccess> all)
    {
        foreach ((IPAddress address, IPAddress client) in Waiting)
            all = all.SetItem(address, all.GetValueOrDefault(address) with { Unrouted = client });
        return all;
    }

    /// <summary>Called while the replica is ready in all other respects.</summary>
    /// <param name="hasSources">Its source addresses would bring it the answers for open connections, so all addresses wait.</param>
    public RouteWait Next(ServingFacts facts, FitnessView view, bool hasSources)
    {
        if (HasLooked && Waiting.IsEmpty)
            return this;
        ImmutableArray<(IPAddress Address, IPAddress Client)> waiting = facts.Now < WaitMax ? FindWaiting(facts, view) : [];
        // The replica offers no address for which it is replaced.
        ILookup<IpKey, string> services = ServiceAddresses.ServicesAt(facts.State);
        bool mayServeOthers = !hasSources || ServiceAddresses.NeedSourcesAtHome(facts.State);
        bool admits = waiting.All(
            one => mayServeOthers && view.IsReplaced(services[IpKey.Of(one.Address)], wasReplaced: false, one.Address));
        return new RouteWait { Waiting = waiting, HasLooked = true, Admits = Admits || admits };
    }

    private static bool CanStandIn(ReplicaFitness other, ReplicaFitness own)
    {
        bool reachesLess = own.Services.Any(service => service.Value.Outdoes(other.Of(service.Key)));
        return other is { TakesAddresses: true, IsOutdated: false } && !reachesLess && !own.HasBetterAccess(other, address: null);
    }

    private ImmutableArray<(IPAddress, IPAddress)> FindWaiting(ServingFacts facts, FitnessView view)
    {
        ReplicaFitness[] standIns = [.. view.Others.Keys.Select(view.Of).Where(other => CanStandIn(other, view.Own))];
        IEnumerable<IPAddress> candidates = HasLooked ? Waiting.Select(one => one.Address) : ServiceAddresses.Of(facts.State).Values;
        List<(IPAddress, IPAddress)> waiting = [];
        foreach (IPAddress address in candidates.Where(IsServedElsewhere))
        {
            // Specific routes through a public gateway may be all that the clients need.
            if (facts.Paths.FindUnrouted(address) is { } client && (HasLooked || !facts.Paths.HasGateway(address)))
                waiting.Add((address, client));
        }

        return [.. waiting];

        bool IsServedElsewhere(IPAddress address) =>
            Array.Exists(standIns, other => other.Addresses.GetValueOrDefault(address) is { HasDefaultRoute: true, IsImpaired: false });
    }
}
