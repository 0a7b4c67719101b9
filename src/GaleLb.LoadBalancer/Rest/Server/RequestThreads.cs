using GaleLb.Api;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Rest.Server;

/// <summary>The threads on which requests take turns. What an operator needs during an overload waits behind no other request.</summary>
internal sealed class RequestThreads
{
    private static readonly ApiEndpoint[] OfOperators =
    [
        ApiEndpoints.Status, ApiEndpoints.Cluster, ApiEndpoints.DrainNode, ApiEndpoints.UndrainNode, ApiEndpoints.DrainMember,
        ApiEndpoints.UndrainMember, ApiEndpoints.Node, ApiEndpoints.DrainNodes, ApiEndpoints.UndrainNodes,
    ];

    public RequestQueue Reads { get; } = new("api_reads");

    public RequestQueue Writes { get; } = new("api_writes");

    public RequestQueue Operators { get; } = new("api_status");

    public RequestQueue Metrics { get; } = new("api_metrics");

    /// <summary>Paces new connections with TLS.</summary>
    public WorkThread Handshakes { get; } = new("api_handshakes");

    public IEnumerable<WorkThread> All => [Reads.Thread, Writes.Thread, Operators.Thread, Metrics.Thread, Handshakes];

    /// <summary>Returns null for an endpoint that costs nothing, and is answered at once.</summary>
    public RequestQueue? Of(ApiEndpoint endpoint)
    {
        if (endpoint == ApiEndpoints.Live || endpoint == ApiEndpoints.Ready)
            return null;
        if (OfOperators.Contains(endpoint))
            return Operators;
        if (endpoint == ApiEndpoints.Metrics)
            return Metrics;
        return endpoint.IsWrite ? Writes : Reads;
    }
}
