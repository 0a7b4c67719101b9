using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane;

/// <summary>Holds and announces the addresses for which this replica has a lease. Thread-safe.</summary>
public interface IServiceAddresses
{
    /// <summary>The clock of leases for service addresses. It includes the time while the machine is suspended.</summary>
    TimeSpan LeaseClock { get; }

    /// <summary>False if service addresses would be of no use here, because an interface has no link.</summary>
    bool CanHoldAddresses { get; }

    /// <summary>The addresses of either kind that this replica uses now.</summary>
    ImmutableArray<IPAddress> HeldAddresses { get; }

    /// <summary>Other machines that have lately answered for addresses for which this replica has a lease.</summary>
    ImmutableArray<AddressConflict> AddressConflicts { get; }

    /// <summary>Returns the interfaces on which service addresses move, or null. The object is the same until they change.</summary>
    /// <param name="evenOne">Whether a single interface is of interest too, because another replica has several.</param>
    State.Addresses.PublicNetworks? ReadPublicNetworks(bool evenOne);

    /// <summary>
    /// Takes the leases of all service addresses that move between replicas: uses held ones, and neither answers for others nor opens
    /// connections to them. Called several times a second, also if nothing has changed.
    /// </summary>
    /// <returns>The held addresses that had to be added to their interface again.</returns>
    ImmutableArray<IPAddress> HoldAddresses(IReadOnlyList<ServiceAddressLease> leases);

    /// <summary>Attaches the programs that floating addresses need, from now on. Returns why they are missing; null if not.</summary>
    string? FenceFloating();

    /// <summary>
    /// Puts service addresses where a local routing daemon finds and announces them, until their leases are over. Called several times a
    /// second, also if nothing has changed.
    /// </summary>
    void RouteAddresses(IReadOnlyCollection<ServiceAddressLease> leases);

    /// <summary>Drops segments without a flow for some seconds, instead of refusing them.</summary>
    void PauseResets();

    /// <summary>Like <see cref="PauseResets"/>, but only if flows are copied. The copies may be on their way.</summary>
    void ExpectCopies();

    /// <summary>Looks for the sessions of the routing daemon that announces the routed addresses.</summary>
    /// <exception cref="Native.BpfException">The kernel does not list sockets.</exception>
    BgpSockets ReadBgpSockets();
}
