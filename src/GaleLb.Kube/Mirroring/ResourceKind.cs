using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using GaleLb.Kube.Connecting;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Mirroring;

/// <summary>Where the API server has the objects of a kind, and how they are read and compared.</summary>
/// <param name="Path">The path of the list, up to the start of another parameter.</param>
/// <param name="Essence">Returns an object without the fields whose change does not matter.</param>
internal sealed record ResourceKind<T>(
    string Name, string Path, JsonTypeInfo<Received<T>> Type, JsonTypeInfo<KubeList<T>> Page, Func<T, T> Essence)
    where T : class, IKubeObject
{
    public required Func<ObjectKey, bool> IsKey { get; init; }

    /// <summary>Whether the mirror needs an object at all.</summary>
    public Func<T, bool> Matters { get; init; } = _ => true;

    /// <summary>Whether the last version that could be read stands in for one that cannot.</summary>
    public bool KeepsFormer { get; init; } = true;

    /// <summary>Returns what the mirror is to have, which is <paramref name="old"/> if nothing that matters has changed.</summary>
    public T? Merge(T? old, T now)
    {
        if (!Matters(now))
            return null;
        if (old is null)
            return now;
        bool standsIn = KeepsFormer && (old.Fault, now.Fault) is (null, not null);
        bool isSame = old.Fault == now.Fault && Bytes(old).AsSpan().SequenceEqual(Bytes(now));
        return standsIn || isSame ? old : now;
    }

    // Records compare their lists by reference.
    private byte[] Bytes(T item) => JsonSerializer.SerializeToUtf8Bytes(new Received<T>(Essence(item)), Type);
}

internal static class ResourceKinds
{
    /// <summary>The Service that API servers create for themselves. Its UID identifies the cluster.</summary>
    public static ObjectKey ApiService { get; } = new("default", "kubernetes");

    /// <summary>
    /// Each new version of a Service matters, because patches must name it. One of another type matters only until it is released,
    /// or while it moves between load balancers.
    /// </summary>
    public static ResourceKind<Service> Services { get; } = new(
        "Service", "api/v1/services?", WireJson.Default.ReceivedService, WireJson.Default.KubeListService, service => service)
    {
        IsKey = ObjectRules.IsServiceKey,
        Matters = service => CanHaveAddress(service) || service.Metadata.Key == ApiService,
        KeepsFormer = false,
    };

    /// <summary>Like kube-proxy, leaves out the slices of headless Services, which cannot have a load balancer.</summary>
    public static ResourceKind<EndpointSlice> Slices { get; } = new(
        "EndpointSlice", "apis/discovery.k8s.io/v1/endpointslices?labelSelector=%21service.kubernetes.io%2Fheadless&",
        WireJson.Default.ReceivedEndpointSlice, WireJson.Default.KubeListEndpointSlice,
        slice => slice with { Metadata = Unversioned(slice.Metadata) })
    {
        IsKey = key => key.Name.Length > 0,
    };

    public static ResourceKind<KubeNode> Nodes { get; } = new(
        "Node", "api/v1/nodes?", WireJson.Default.ReceivedKubeNode, WireJson.Default.KubeListKubeNode,
        node => node with { Metadata = Unversioned(node.Metadata) })
    {
        IsKey = key => key is { Namespace: "", Name.Length: > 0 },
    };

    private static bool CanHaveAddress(Service service) => service is { Spec.Type: "LoadBalancer" } or { Spec.Type: "", Fault: not null }
        || service.Status.Conditions.Any(condition => condition.Type == Condition.Ready) || service.IsNodePortWithAddresses();

    private static ObjectMeta Unversioned(ObjectMeta meta) => meta with { ResourceVersion = "", Generation = null };
}
