using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Node.Hosting;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Forwarding;

/// <summary>Configures this host for the L2 and L3 services of the node. A failed step affects only the services that need it.</summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed class HostSetup(NodeOptions options, NodeServiceAddresses addresses, TunnelDecapsulation tunnel, NodeLog log)
{
    private string? _lastLogged;

    /// <summary>Configures the host, as far as the configuration has changed or failed the last time.</summary>
    /// <param name="own">The address of this node, to which replicas send packets.</param>
    /// <param name="services">The services of the cluster.</param>
    /// <returns>The names of the services for which this host cannot receive packets.</returns>
    public ImmutableArray<string> Hold(IPAddress own, IReadOnlyCollection<ServiceConfig> services)
    {
        ImmutableArray<IPAddress> wanted = NodeServiceAddresses.Wanted(options, services);
        addresses.Hold(wanted);
        ImmutableArray<IPAddress> held = [.. wanted.Except(addresses.Refused)];
        bool isUnwrapped = TryUnwrap(own, held);
        return [.. services.Where(CannotReceive).Select(service => service.Name)];

        bool CannotReceive(ServiceConfig service)
        {
            // With NAT, a node does not need the service address, even if another service uses the same one.
            if (service.Forwarding == "l4")
                return false;
            if (Has(service, addresses.Refused))
                return true;
            return !isUnwrapped && service.Forwarding == "l3" && Has(service, held);
        }
    }

    private bool TryUnwrap(IPAddress own, ImmutableArray<IPAddress> held)
    {
        try
        {
            tunnel.Hold(own, held);
            _lastLogged = null;
            return true;
        }
        catch (HostNetworkException e)
        {
            if (e.Message != _lastLogged)
                log.Write($"{e.Message}; l3 services are reported as not serving");
            _lastLogged = e.Message;
            return false;
        }
    }

    private static bool Has(ServiceConfig service, ImmutableArray<IPAddress> addresses) =>
        service.Addresses.Any(text => IPAddress.TryParse(text, out IPAddress? address) && addresses.Contains(address));
}
