using GaleLb.Checks;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <summary>Finds what keeps the nodes of a service from being checked.</summary>
internal static class CheckWarnings
{
    /// <param name="services">The services that have defined nodes.</param>
    public static IEnumerable<Finding> Find(IEnumerable<ServiceDefinition> services, CheckSecrets secrets)
    {
        foreach (ServiceDefinition service in services)
        {
            if (service.HealthCheck is { } check && secrets.FindFault(check) is { } fault)
            {
                string message = $"This replica cannot check service {service.Name}: {fault}.";
                yield return new(FindingCode.CheckUnusable, message) { Service = service.Name };
            }
        }
    }

    /// <summary>Describes a node that stays in a UDP service although it refuses the default check.</summary>
    public static Finding OfIgnoredRefusal(string service, string node, string refusal)
    {
        string message = $"Node {node} refuses the default check of the UDP service {service} ({refusal}). It stays, because it may serve "
            + "its clients all the same. Start its server, let that listen at the checked address too, or give the service a check.";
        return new(FindingCode.CheckWeak, message) { Service = service };
    }
}
