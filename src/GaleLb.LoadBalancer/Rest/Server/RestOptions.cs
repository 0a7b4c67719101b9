using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Rest.Watching;
using GaleLb.Rpc.Security;

namespace GaleLb.LoadBalancer.Rest.Server;

/// <summary>Where the REST API listens, who may use it, and its limits.</summary>
internal sealed record RestOptions
{
    public required IReadOnlyList<ApiListener> Listeners { get; init; }

    public required ApiAccess Access { get; init; }

    public required Refusals Refusals { get; init; }

    /// <summary>Whether only the cluster key opens the API beyond loopback, so that a change has no callers without TLS to keep.</summary>
    public required bool IsOpenedByKey { get; init; }

    /// <summary>Expiry of this replica's certificate, and whether others accept it; null without certificates.</summary>
    public required Func<CertificateHealth?> Certificate { get; init; }

    /// <inheritdoc cref="PendingChanges.UsualTimeout"/>
    public required TimeSpan ChecksTimeout { get; init; }

    public RequestThreads Threads { get; init; } = new();

    /// <summary>By default, there is room for all four queues of <see cref="Threads"/>.</summary>
    public ApiConnections Connections { get; init; } = new(4 * RequestQueue.WaitingMax);

    public WatchOptions Watching { get; init; } = new();
}
