using System.Collections.Immutable;

namespace GaleLb.Kube.Model;

/// <summary>
/// The Services of a cluster that have or had a load balancer, at least their EndpointSlices, and all Nodes. An object that has not changed
/// keeps its instance.
/// </summary>
internal sealed record ClusterSnapshot(
    ImmutableDictionary<ObjectKey, Service> Services, ImmutableDictionary<ObjectKey, EndpointSlice> Slices,
    ImmutableDictionary<ObjectKey, KubeNode> Nodes);

/// <summary>A copy of a cluster that follows its changes.</summary>
internal interface IClusterMirror
{
    /// <summary>Null unless all three kinds are listed and watched. It is the same instance until something changes.</summary>
    ClusterSnapshot? Current { get; }

    /// <summary>Completes when <see cref="Current"/> is no longer <paramref name="seen"/>.</summary>
    Task WaitForChangeAsync(ClusterSnapshot? seen, CancellationToken cancellation);

    /// <summary>Lists everything again. Completes when <see cref="Current"/> is at least as new as the call.</summary>
    Task RefreshAsync(CancellationToken cancellation);
}
