using System.Net;

namespace GaleLb.DataPlane.Addresses;

/// <summary>Another machine answers for an address for which this replica has a lease.</summary>
/// <param name="Mac">The other machine's MAC address, as text.</param>
public sealed record AddressConflict(IPAddress Address, string Mac, string Interface);
