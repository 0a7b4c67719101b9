using System.Net.Sockets;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Planning;

/// <summary>An endpoint that kube-proxy can use: a ready one, or one that still serves while it terminates.</summary>
/// <param name="Node">Null for an endpoint outside of the cluster.</param>
internal readonly record struct Pod(string? Node, AddressFamily Family, bool IsReady);

/// <summary>The endpoints of one Service.</summary>
internal sealed class Pods
{
    private readonly EndpointSlice[] _slices;
    private readonly ILookup<string, int> _slicesByPort;
    private readonly Dictionary<string, Pod[]> _bySlices = [];

    public Pods(IEnumerable<EndpointSlice> slices, AddressFamily[] families)
    {
        _slices = [.. slices.Where(slice => families.Contains(FamilyOf(slice)))];
        _slicesByPort = _slices.SelectMany((slice, i) => (slice.Ports ?? []).Select(port => (Name: port.Name ?? "", Slice: i))).Distinct()
            .ToLookup(port => port.Name, port => port.Slice);
    }

    /// <summary>Ports that are in the same slices get the same array, so that the work does not grow with ports times endpoints.</summary>
    public Pod[] Of(ServicePort port)
    {
        string key = string.Join(',', _slicesByPort[port.Name]);
        if (!_bySlices.TryGetValue(key, out Pod[]? pods))
            _bySlices[key] = pods = Collect(_slicesByPort[port.Name].Select(i => _slices[i]));
        return pods;
    }

    /// <summary>Returns each endpoint once, although it can be in two slices for a moment.</summary>
    private static Pod[] Collect(IEnumerable<EndpointSlice> slices)
    {
        var endpoints = slices.SelectMany(slice => (slice.Endpoints ?? []).Where(IsUsable).Select(endpoint => (
            Address: endpoint.Addresses![0], Pod: new Pod(endpoint.NodeName, FamilyOf(slice), endpoint.Conditions.Ready ?? true))));
        var readyFirst = endpoints.OrderByDescending(endpoint => endpoint.Pod.IsReady);
        return [.. readyFirst.DistinctBy(endpoint => (endpoint.Address, endpoint.Pod.Node)).Select(endpoint => endpoint.Pod)];
    }

    private static AddressFamily FamilyOf(EndpointSlice slice) => slice.AddressType switch
    {
        "IPv4" => AddressFamily.InterNetwork,
        "IPv6" => AddressFamily.InterNetworkV6,
        _ => AddressFamily.Unknown,
    };

    private static bool IsUsable(Endpoint endpoint) =>
        endpoint is { Addresses.Count: > 0, Conditions: { Ready: not false } or { Terminating: true, Serving: not false } };
}
