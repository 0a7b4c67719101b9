using GaleLb.Checks;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <summary>Finds what keeps this replica from checking the defined nodes of a service.</summary>
internal static class CheckWarnings
{
    /// <param name="services">The services that have defined nodes.</param>
    public static IEnumerable<Finding> Find(IEnumerable<ServiceDefinition> services, CheckSecrets secrets)
    {
        foreach (ServiceDefinition service in services)
        {
            if (service is { Protocol: Protocol.Udp, HealthCheck: null })
            {
                string message = $"The UDP service {service.Name} has no check, so a node gets datagrams even if its server has stopped. "
                    + "Give it a check, for example of the type \"udp\" or \"dns\".";
                yield return new(FindingCode.CheckWeak, message) { Service = service.Name };
            }
            else if (service.HealthCheck is { } check && secrets.FindFault(check) is { } fault)
            {
                string message = $"This replica cannot check service {service.Name}: {fault}.";
                yield return new(FindingCode.CheckUnusable, message) { Service = service.Name };
            }
        }
    }
}
