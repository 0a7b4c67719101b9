using GaleLb.Configuration.Options;
using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>
/// What the modules of a replica are built on. <see cref="ReplicaOpener"/> opens these on the machine, and tests supply their own.
/// </summary>
internal sealed record ReplicaContext
{
    public required ReplicaIdentity Identity { get; init; }

    /// <summary>The configuration that is in use.</summary>
    public required FileSettings File { get; init; }

    public required FileOnDisk OnDisk { get; init; }

    public required ReplicaFacts Facts { get; init; }

    /// <summary>The consensus engine. It is open, but not started.</summary>
    public required IReplica Replica { get; init; }

    public required PeerNetwork Network { get; init; }

    public required IDataPlane DataPlane { get; init; }

    public required DataPlaneOptions PlaneOptions { get; init; }

    public required IReplicaEnvironment Environment { get; init; }

    public required TimeProvider Time { get; init; }

    public required ILoggerFactory Logging { get; init; }

    public StateStore Store => Facts.Store;

    public AddressFailover Failover => File.Started.PublicInterface.Failover;

    public ILogger<T> Log<T>() => Logging.CreateLogger<T>();
}
