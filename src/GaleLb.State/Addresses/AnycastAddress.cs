using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Addresses;

/// <summary>An address at which a service has withdraw_after. A route is for all services at an address, so they decide together.</summary>
/// <param name="Services">All services at the address, also those without the key.</param>
public sealed record AnycastAddress(IPAddress Address, ImmutableArray<ServiceRecord> Services)
{
    public long WithdrawAfterMs => Services.Max(service => service.Definition.WithdrawAfterMs);

    public long AnnounceAfterMs => Services.Where(Withdraws).Max(service => service.Definition.AnnounceAfterMs);

    public static IEnumerable<AnycastAddress> All(ClusterState state) => !state.Services.Values.Any(Withdraws) ? [] :
        from service in state.Services.Values
        from address in service.Definition.Addresses
        group service by address into shared
        where shared.Any(Withdraws)
        select new AnycastAddress(shared.Key, [.. shared]);

    public static AnycastAddress? Find(ClusterState state, IPAddress address)
    {
        ImmutableArray<ServiceRecord> services = [.. state.Services.Values.Where(s => s.Definition.Addresses.Contains(address))];
        return services.Any(Withdraws) ? new AnycastAddress(address, services) : null;
    }

    /// <summary>Whether any service has a node for clients of this address. Failed nodes that a guard keeps do not count.</summary>
    public bool HasNode(ClusterState state) => Services.Where(service => service.HasUsableNodes || service.IsOnFailedNodes).Any(
        service => state.Nodes.Values.Any(node => !node.IsGuarded && service.HasInRing(node) && HasVersion(service, node)));

    private static bool Withdraws(ServiceRecord service) => service.Definition.WithdrawAfterMs > 0;

    private bool HasVersion(ServiceRecord service, NodeRecord node) =>
        service.Forwarded.Forwarding != ForwardingMode.L4 || node.Place!.Address.AddressFamily == Address.AddressFamily
        || service.UsesSecondOf(node);
}
