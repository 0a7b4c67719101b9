using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using GaleLb.Kube.Connecting;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Mirroring;

/// <summary>Where the API server has the objects of a kind, and how they are read and compared.</summary>
/// <param name="Path">The path of the list, up to the start of another parameter.</param>
/// <param name="Essence">Returns an object without the fields whose change does not matter.</param>
internal sealed record ResourceKind<T>(string Name, string Path, JsonTypeInfo<T> Type, JsonTypeInfo<ListPage<T>> Page, Func<T, T> Essence)
    where T : class, IKubeObject
{
    /// <summary>Returns <paramref name="old"/> if nothing that matters has changed.</summary>
    public T Merge(T? old, T now) => old is not null && Bytes(old).AsSpan().SequenceEqual(Bytes(now)) ? old : now;

    // Records compare their lists by reference.
    private byte[] Bytes(T item) => JsonSerializer.SerializeToUtf8Bytes(Essence(item), Type);
}

internal static class ResourceKinds
{
    /// <summary>Each new version of a Service matters, because patches must name it.</summary>
    public static ResourceKind<Service> Services { get; } =
        new("Service", "api/v1/services?", KubeJson.Default.Service, WireJson.Default.ListPageService, service => service);

    /// <summary>Like kube-proxy, leaves out the slices of headless Services, which cannot have a load balancer.</summary>
    public static ResourceKind<EndpointSlice> Slices { get; } = new(
        "EndpointSlice", "apis/discovery.k8s.io/v1/endpointslices?labelSelector=%21service.kubernetes.io%2Fheadless&",
        KubeJson.Default.EndpointSlice, WireJson.Default.ListPageEndpointSlice,
        slice => slice with { Metadata = Unversioned(slice.Metadata) });

    public static ResourceKind<KubeNode> Nodes { get; } = new(
        "Node", "api/v1/nodes?", KubeJson.Default.KubeNode, WireJson.Default.ListPageKubeNode,
        node => node with { Metadata = Unversioned(node.Metadata) });

    private static ObjectMeta Unversioned(ObjectMeta meta) => meta with { ResourceVersion = "", Generation = null };
}
