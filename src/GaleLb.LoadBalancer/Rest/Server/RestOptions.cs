using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Rest.Watching;
using GaleLb.Rpc.Security;
using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;

namespace GaleLb.LoadBalancer.Rest.Server;

/// <summary>Where the REST API listens, who may use it, and what its status shows of certificates and configuration.</summary>
internal sealed record RestOptions
{
    public required IReadOnlyList<ApiListener> Listeners { get; init; }

    public required ApiAccess Access { get; init; }

    public required Refusals Refusals { get; init; }

    /// <summary>Who calls this replica; null without TLS.</summary>
    public Func<Rpc.V1.AccessReport?> Callers { get; init; } = () => null;

    /// <summary>Whether only the cluster key opens the API beyond loopback, so that a change has no callers without TLS to keep.</summary>
    public bool IsOpenedByKey { get; init; }

    /// <summary>Expiry of this replica's certificate, and whether others accept it; null without certificates.</summary>
    public Func<CertificateHealth?> Certificate { get; init; } = () => null;

    /// <summary>How well this replica and the others serve clients.</summary>
    public Func<FitnessView> Fitness { get; init; } = () => FitnessView.Empty;

    /// <summary>The findings of this replica and of those that it reaches.</summary>
    public Func<FindingsView> Findings { get; init; } = () => FindingsView.Empty;

    /// <inheritdoc cref="PathWatcher.Handshakes"/>
    public Func<IReadOnlyList<(ClientPath Path, Handshakes Counts)>> Handshakes { get; init; } = () => [];

    /// <summary>The sources of nodes that this replica follows, with what is wrong with them.</summary>
    public Func<IEnumerable<(string Name, string? Problem)>> Sources { get; init; } = () => [];

    /// <summary>Returns the services and machines that have addresses in a state.</summary>
    public Func<ClusterState, AddressUsers> AddressUsers { get; init; } = state => new(state, new Dictionary<IpKey, string>());

    /// <summary>Null if this replica has no data directory.</summary>
    public Recovery? Recovery { get; init; }

    /// <summary>Whether this replica is stopping, so that its data plane may be closed.</summary>
    public Func<bool> IsStopping { get; init; } = () => false;

    /// <inheritdoc cref="PendingChanges.UsualTimeout"/>
    public TimeSpan ChecksTimeout { get; init; }

    public RequestThreads Threads { get; init; } = new();

    /// <summary>By default, there is room for all four queues of <see cref="Threads"/>.</summary>
    public ApiConnections Connections { get; init; } = new(4 * RequestQueue.WaitingMax);

    public WatchOptions Watching { get; init; } = new();
}
