using System.Net;

namespace GaleLb.DataPlane.Addresses;

/// <summary>An address that moves between replicas, and until when this one may use it.</summary>
/// <param name="Until">On the clock of <see cref="IServiceAddresses.LeaseClock"/>; zero: another replica holds it, or none.</param>
/// <param name="IsSource">A NAT source address, to which nodes answer. Otherwise a service address.</param>
/// <param name="Epoch">Another one each time when a replica gets the address.</param>
public readonly record struct ServiceAddressLease(IPAddress Address, TimeSpan Until, bool IsSource = false, ulong Epoch = 0)
{
    /// <summary>
    /// The private address of the holder, if this replica has no link to the network of the service address. Answers of nodes go there.
    /// </summary>
    public IPAddress? Relay { get; init; }

    /// <summary>Servers of this machine use the address, and nothing is forwarded.</summary>
    public bool IsFloating { get; init; }
}
