using GaleLb.Checks;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes;

/// <summary>Finds what keeps this replica from checking the defined nodes of a service.</summary>
internal static class CheckWarnings
{
    /// <param name="services">The services that have defined nodes.</param>
    public static IEnumerable<string> Find(IEnumerable<ServiceDefinition> services, CheckSecrets secrets)
    {
        foreach (ServiceDefinition service in services)
        {
            if (service is { Protocol: Protocol.Udp, HealthCheck: null })
            {
                yield return $"The UDP service {service.Name} has no check, so a node gets datagrams even if its server has stopped. "
                    + "Give it a check, for example of the type \"udp\" or \"dns\".";
            }
            else if (service.HealthCheck is { } check && secrets.FindFault(check) is { } fault)
            {
                yield return $"This replica cannot check service {service.Name}: {fault}.";
            }
        }
    }
}
