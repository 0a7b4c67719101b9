using System.Collections.Immutable;
using System.Net;

namespace GaleLb.State.Addresses;

/// <summary>A public interface of a replica.</summary>
/// <param name="Subnets">The subnets of its addresses, and the destinations of its routes without a gateway.</param>
public sealed record PublicNetwork(string Interface, bool HasLink, ImmutableArray<IPNetwork> Subnets);

/// <summary>The public interfaces of a replica, in the order of its configuration. There is at least one.</summary>
public sealed record PublicNetworks(ImmutableArray<PublicNetwork> Interfaces)
{
    public bool AreSeveral => Interfaces.Length > 1;

    /// <summary>Returns the interface on which the replica would hold an address. That is the first one if no subnet has it.</summary>
    public PublicNetwork InterfaceOf(IPAddress address) => Find(address) ?? Interfaces[0];

    /// <summary>
    /// Returns the interface with the smallest subnet that has an address, or null. Among equal ones, it is the first with a link.
    /// </summary>
    public PublicNetwork? Find(IPAddress address)
    {
        PublicNetwork? found = null;
        (int Length, bool HasLink) best = (-1, false);
        foreach (PublicNetwork network in Interfaces)
        {
            foreach (IPNetwork subnet in network.Subnets)
            {
                if (subnet.Contains(address) && best.CompareTo((subnet.PrefixLength, network.HasLink)) < 0)
                    (found, best) = (network, (subnet.PrefixLength, network.HasLink));
            }
        }

        return found;
    }
}
