using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Addresses;
using GaleLb.State.Log;

namespace GaleLb.Decisions.Leases;

/// <summary>Decides from the public interfaces of all replicas which of them the clients of a service address can reach.</summary>
/// <remarks>
/// A replica alone cannot tell an address that is routed to it from one in a VLAN that it lacks. So an address is bound to a network once
/// a replica with several interfaces has a subnet for it. Replicas with one interface bind none: a provider may move addresses between
/// their subnets.
/// </remarks>
public sealed class ClusterNetworks(ImmutableSortedDictionary<MemberId, PublicNetworks> replicas)
{
    private readonly PublicNetworks[] _binding = [.. replicas.Values.Where(networks => networks.AreSeveral)];

    public static ClusterNetworks None { get; } = new(ImmutableSortedDictionary<MemberId, PublicNetworks>.Empty);

    /// <summary>Whether any replica has several public interfaces. Otherwise each one that is ready serves all addresses.</summary>
    public bool AreSeveral => _binding.Length > 0;

    /// <summary>Returns the same with newer reports of some replicas.</summary>
    public ClusterNetworks With(IEnumerable<KeyValuePair<MemberId, PublicNetworks>> reports) => new(replicas.SetItems(reports));

    /// <summary>
    /// Whether a replica has a link to the network of an address. One that reports no interfaces counts as being in the network of the
    /// others' first interface.
    /// </summary>
    public bool Serves(MemberId member, IPAddress address)
    {
        if (!AreSeveral)
            return true;
        return replicas.ContainsKey(member) ? InterfaceOf(member, address) is { HasLink: true } : IsOnFirstInterfaces(address);
    }

    /// <summary>Returns the interface on which a replica holds an address; null if it reports none in that network.</summary>
    public PublicNetwork? InterfaceOf(MemberId member, IPAddress address)
    {
        if (!replicas.TryGetValue(member, out PublicNetworks? own))
            return null;
        return own.Find(address) ?? (IsBound(address) ? null : own.Interfaces[0]);
    }

    private bool IsBound(IPAddress address) => _binding.Any(networks => networks.Find(address) is not null);

    private bool IsOnFirstInterfaces(IPAddress address) =>
        _binding.All(networks => networks.InterfaceOf(address) == networks.Interfaces[0]);
}
