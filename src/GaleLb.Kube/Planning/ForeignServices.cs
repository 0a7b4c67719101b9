using System.Net;
using System.Net.Sockets;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Planning;

/// <summary>The Services of other load balancers, and those that may be moving between one of them and GaleLB.</summary>
internal sealed class ForeignServices(ClusterSnapshot cluster, KubeOptions options)
{
    /// <summary>For each family. Leaves half of the addresses that a group can have to its own Services.</summary>
    public const int AddressesMax = 512;

    public IEnumerable<(ObjectKey Service, IPAddress Address)> Published(AddressFamily family) =>
        cluster.Services.Values.Where(IsForeign).SelectMany(service => service.Status.LoadBalancer.Ingress
            .Select(ingress => KubeAddress.Parse(ingress.Ip)).Where(address => address?.AddressFamily == family)
            .Select(address => (service.Metadata.Key, address!)));

    /// <summary>A move empties the status: the Service is a NodePort, and then waits for its new load balancer.</summary>
    public IEnumerable<(ObjectKey Service, ServiceAnnotations Annotations)> Moving => cluster.Services.Values
        .Where(service => service.IsNodePortWithAddresses() || (IsForeign(service) && service.Status.LoadBalancer.Ingress.Count == 0))
        .Select(service => (service.Metadata.Key, new ServiceAnnotations(service, Admission.Families)));

    /// <summary>Another instance of gale-kube claims its addresses itself.</summary>
    private bool IsForeign(Service service) =>
        service.Spec.Type == "LoadBalancer" && !DesiredService.HasClass(service, options)
        && ServiceStatusPatch.FindCondition(service) is null;
}
