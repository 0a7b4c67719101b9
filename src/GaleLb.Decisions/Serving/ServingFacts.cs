using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Log;

namespace GaleLb.Decisions.Serving;

/// <summary>All that a replica observes at one moment, as the input of <see cref="ServingState.Next"/>.</summary>
/// <param name="Now">The replica's monotonic clock. It begins at zero with the process.</param>
public sealed record ServingFacts(TimeSpan Now, ClusterState State, Membership Members)
{
    public bool HasLeader { get; init; }

    /// <summary>Whether so many voters have stopped that no quorum exists without this replica.</summary>
    public bool RulesOutAnotherQuorum { get; init; }

    public bool IsStopping { get; init; }

    public bool HasDiskFailed { get; init; }

    /// <inheritdoc cref="ReplicaFitness.TableIndex"/>
    public LogIndex TableIndex { get; init; }

    public LocalFacts Local { get; init; } = new();

    public PathFacts Paths { get; init; } = new();

    /// <summary>The reports of the other replicas, whether this one reaches them or a third one has passed them on.</summary>
    public ImmutableSortedDictionary<MemberId, ReplicaFitness> Others { get; init; } = FitnessView.Empty.Others;

    /// <inheritdoc cref="ReplicaFitness.Calls"/>
    public ImmutableArray<MemberId> Calls { get; init; } = [];

    /// <inheritdoc cref="ReplicaFitness.Networks"/>
    public PublicNetworks? OwnNetworks { get; init; }

    /// <inheritdoc cref="FitnessView.Networks"/>
    public ClusterNetworks Networks { get; init; } = ClusterNetworks.None;

    public ImmutableSortedDictionary<string, FloatingOffer> Floating { get; init; } = FloatingOffer.None;
}

/// <summary>How a replica has its own NAT source addresses. The worst of them counts.</summary>
public enum SourceUse
{
    Absent,

    /// <summary>The lease has expired, and no other machine has been heard to claim the address.</summary>
    Kept,
    Leased,
}

/// <summary>What a replica observes of its own machine.</summary>
public sealed record LocalFacts
{
    /// <summary>Why it cannot forward clients' packets; null if it can.</summary>
    public string? Obstacle { get; init; }

    /// <summary>Whether the kernel opens connections, which it may still do for an earlier process.</summary>
    public bool KernelTakesFlows { get; init; } = true;

    public bool HasLink { get; init; } = true;

    public SourceUse Sources { get; init; }

    /// <summary>Whether service addresses are on lo, for the routing daemon.</summary>
    public bool IsAnnouncing { get; init; }

    public BgpSession Session { get; init; }

    public CopyFacts Copies { get; init; } = new();
}

/// <summary>What the probes of a replica show.</summary>
public sealed record PathFacts
{
    /// <summary>The reach of the services that have nodes; null before the first probes.</summary>
    public ImmutableSortedDictionary<string, ServiceReach>? Services { get; init; } = ReplicaFitness.Unknown.Services;

    /// <inheritdoc cref="ReplicaFitness.Addresses"/>
    public ImmutableSortedDictionary<IPAddress, AddressAccess> Addresses { get; init; } = ReplicaFitness.Unknown.Addresses;

    /// <summary>Whether no node at all has lately answered a client or a probe. The reach covers only some nodes.</summary>
    public bool HearsNoNode { get; init; }

    /// <summary>The services that have had no probe yet. Their reach is the same as if clients had refuted failed probes.</summary>
    public ImmutableArray<string> Unprobed { get; init; } = [];

    /// <summary>
    /// Returns a client of a service address if the machine has no default route for it, and otherwise null. Each answer costs a request
    /// to the kernel, so this is asked only while it matters.
    /// </summary>
    public Func<IPAddress, IPAddress?> FindUnrouted { get; init; } = static _ => null;

    /// <summary>Returns whether a public interface has a gateway in the IP version of a service address.</summary>
    public Func<IPAddress, bool> HasGateway { get; init; } = static _ => false;
}
