using System.Net.Sockets;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Planning;

/// <summary>An endpoint that kube-proxy can use: a ready one, or one that still serves while it terminates.</summary>
/// <param name="Node">Null for an endpoint outside of the cluster.</param>
internal readonly record struct Pod(string? Node, AddressFamily Family, bool IsReady);

/// <summary>The endpoints of a cluster's Services.</summary>
internal sealed class Pods(IEnumerable<EndpointSlice> slices)
{
    private readonly ILookup<ObjectKey, EndpointSlice> _slices = slices.Where(slice => slice.AddressType is "IPv4" or "IPv6").ToLookup(
        slice => new ObjectKey(slice.Metadata.Namespace, slice.Metadata.Labels.GetValueOrDefault(KnownKeys.ServiceName, "")));

    /// <summary>Returns each endpoint of a port once, although it can be in two slices for a moment.</summary>
    public Pod[] Of(ObjectKey service, ServicePort port) =>
    [
        .. _slices[service].Where(slice => slice.Ports?.Any(own => (own.Name ?? "") == port.Name) == true)
            .SelectMany(slice => (slice.Endpoints ?? []).Where(IsUsable).Select(endpoint => (
                Address: endpoint.Addresses![0],
                Pod: new Pod(
                    endpoint.NodeName, slice.AddressType == "IPv4" ? AddressFamily.InterNetwork : AddressFamily.InterNetworkV6,
                    endpoint.Conditions.Ready ?? true))))
            .OrderByDescending(endpoint => endpoint.Pod.IsReady).DistinctBy(endpoint => (endpoint.Address, endpoint.Pod.Node))
            .Select(endpoint => endpoint.Pod),
    ];

    private static bool IsUsable(Endpoint endpoint) =>
        endpoint is { Addresses.Count: > 0, Conditions: { Ready: not false } or { Terminating: true, Serving: not false } };
}
