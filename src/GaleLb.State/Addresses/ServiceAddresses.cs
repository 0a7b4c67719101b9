using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Addresses;

/// <summary>The addresses that services name. Those of <em>self</em> belong to one replica each and never move.</summary>
public static class ServiceAddresses
{
    /// <summary>All addresses that move between replicas: also the NAT source addresses, and the floating ones.</summary>
    public static ImmutableSortedDictionary<IpKey, IPAddress> Moving(ClusterState state) =>
        Of(state).SetItems(Sources(state)).SetItems(Floating(state).Select(address => KeyValuePair.Create(IpKey.Of(address), address)));

    public static IEnumerable<IPAddress> Floating(ClusterState state) => state.Floating.SelectMany(one => one.Addresses);

    /// <summary>The NAT source addresses that move between replicas.</summary>
    public static ImmutableSortedDictionary<IpKey, IPAddress> Sources(ClusterState state) =>
        state.Addresses.Where(a => a.Value.IsSource).ToImmutableSortedDictionary(a => a.Key, a => a.Value.Address);

    public static ImmutableSortedDictionary<IpKey, IPAddress> Of(ClusterState state)
    {
        ImmutableSortedDictionary<IpKey, IPAddress>.Builder addresses = ImmutableSortedDictionary.CreateBuilder<IpKey, IPAddress>();
        foreach (ServiceRecord service in state.Services.Values)
        {
            foreach (IPAddress address in service.Definition.Addresses)
                addresses[IpKey.Of(address)] = address;
        }

        return addresses.ToImmutable();
    }

    /// <summary>The names of the services at each address.</summary>
    public static ILookup<IpKey, string> ServicesAt(ClusterState state) => state.Services.Values
        .SelectMany(s => s.Definition.Addresses.Select(a => (Key: IpKey.Of(a), s.Name))).ToLookup(s => s.Key, s => s.Name);

    /// <summary>Whether an L4 service is at each replica's own address. A replica serves it only with its source addresses.</summary>
    public static bool NeedSourcesAtHome(ClusterState state) =>
        state.Services.Values.Any(s => s.Definition is { Addresses.IsEmpty: true, Forwarding: ForwardingMode.L4 });

    public static bool Has(ClusterState state, IPAddress address) =>
        state.Services.Values.Any(s => s.Definition.Addresses.Contains(address));
}
