using System.Net;
using GaleLb.Api;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Planning;

/// <summary>
/// What GaleLB has for objects that cannot be read. The plan repeats it. It comes from GaleLB and not from memory, so that it outlasts a
/// restart, and is the same for all instances.
/// </summary>
/// <param name="Services">Those of each Service that cannot be read.</param>
/// <param name="Claims">The claims that keep the addresses of these Services.</param>
/// <param name="NodeLists">By name, the services of each Service with a slice that cannot be read.</param>
/// <param name="Nodes">Those of the Nodes that cannot be read.</param>
internal sealed record KeptState(
    ILookup<ObjectKey, ServiceRequest> Services, IReadOnlyList<ClaimRequest> Claims, IReadOnlyDictionary<string, ServiceRequest> NodeLists,
    IReadOnlyList<Worker> Nodes)
{
    public static KeptState None { get; } = new(
        Enumerable.Empty<ServiceRequest>().ToLookup(_ => default(ObjectKey)), [], new Dictionary<string, ServiceRequest>(), []);

    /// <summary>Whether a Service cannot be read, and may still want what it has.</summary>
    public static bool Keeps(Service service) =>
        service is { Fault: not null, Spec.Type: "LoadBalancer" or "", Metadata.DeletionTimestamp: null };

    /// <summary>Whether a Node cannot be read, or reports no address. Its checks then decide whether it works.</summary>
    public static bool Keeps(KubeNode node) => node.Fault is not null || node.Status.Addresses.Count == 0;

    public static bool IsNeeded(ClusterSnapshot cluster) => cluster.Services.Values.Any(Keeps)
        || cluster.Slices.Values.Any(slice => slice.Fault is not null) || cluster.Nodes.Values.Any(Keeps);

    /// <param name="services">Those of the group.</param>
    /// <param name="addresses">Those of the group.</param>
    /// <param name="nodes">Those of the Nodes that cannot be read.</param>
    public static KeptState Of(
        ClusterSnapshot cluster, GroupNames names, IEnumerable<ServiceDocument> services, IEnumerable<AssignmentDocument> addresses,
        IEnumerable<(string Node, NodeDocument Document)> nodes)
    {
        HashSet<ObjectKey> unreadable = [.. cluster.Services.Values.Where(Keeps).Select(service => service.Metadata.Key)];
        HashSet<ObjectKey> withoutSlice = [.. cluster.Slices.Values.Where(slice => slice.Fault is not null).Select(slice => slice.Owner)];
        HashSet<string> keys = [.. unreadable.Select(key => key.ToString())], namespaces = [.. unreadable.Select(key => key.Namespace)];
        (ObjectKey Key, ServiceRequest Request)[] present =
            [.. services.Select(service => (names.ServiceOf(service.Name) ?? default, RequestOf(service)))];
        IEnumerable<(ObjectKey Key, ServiceRequest Request)> unreadableServices =
            present.Where(service => unreadable.Contains(service.Key));
        IEnumerable<(ObjectKey Key, ServiceRequest Request)> servicesWithoutSlice =
            present.Where(service => withoutSlice.Contains(service.Key));
        return new KeptState(
            unreadableServices.ToLookup(service => service.Key, service => service.Request),
            [.. addresses.Where(IsKept).Select(address => new ClaimRequest(address.Key, address.Family))],
            servicesWithoutSlice.ToDictionary(s => s.Request.Name!, s => s.Request),
            [.. nodes.Select(node => new Worker(
                node.Document.Id, node.Node, IPAddress.Parse(node.Document.Address), IsExcluded: node.Document.Weight == 0))]);

        bool IsKept(AssignmentDocument address)
        {
            // Only its services show to whom a shared address belongs.
            if (address.Services.Count > 0)
                return address.Services.Any(name => unreadable.Contains(names.ServiceOf(name) ?? default));
            return address.Key.Split(DesiredService.ShareMark) is [var space, _]
                ? namespaces.Contains(space) : keys.Contains(address.Key.Split('#')[0]);
        }
    }

    /// <summary>Returns the fields that the plan sets.</summary>
    private static ServiceRequest RequestOf(ServiceDocument service) => new()
    {
        Name = service.Name,
        Addresses = service.Addresses,
        Port = new PortRequest(service.Port, null),
        Protocol = service.Protocol,
        Forwarding = service.Forwarding,
        Hash = service.Hash,
        TargetPort = service.TargetPortSet ? service.TargetPort : null,
        ProxyProtocol = service.ProxyProtocol,
        SynCookies = service.SynCookies,
        Check = service.Check,
        Allow = service.Allow,
        BackupNodes = service.BackupNodes,
        Nodes = service.Policy?.Nodes ?? [],
        FlowGrace = service.Policy?.FlowGrace,
        Note = service.Note,
    };
}
