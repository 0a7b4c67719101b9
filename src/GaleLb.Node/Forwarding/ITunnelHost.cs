using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Decapsulation;

namespace GaleLb.Node.Forwarding;

/// <summary>The decapsulation features of this host.</summary>
internal interface ITunnelHost
{
    /// <summary>Returns the tunnel devices of the kernel.</summary>
    /// <exception cref="HostNetworkException">The devices cannot be listed.</exception>
    ImmutableArray<TunnelDevice> Devices();

    /// <summary>Returns the interfaces at which the packets of replicas can arrive for the node's address.</summary>
    /// <exception cref="HostNetworkException">The host lacks the address, or the kernel cannot be asked.</exception>
    ImmutableArray<TunnelInterface> InterfacesFor(IPAddress own, IEnumerable<IPAddress> replicas);

    /// <summary>Attaches the decapsulation program to an interface.</summary>
    /// <exception cref="HostNetworkException">The kernel rejected the program, or another one is attached.</exception>
    IUnwrapper Attach(string device, DecapsulationHook hook);
}
