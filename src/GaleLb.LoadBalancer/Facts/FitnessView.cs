using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.State.Addresses;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Facts;

/// <summary>The fitness of this replica and of those that it reaches, at one moment.</summary>
internal sealed record FitnessView(MemberId Self, ReplicaFitness Own, ImmutableDictionary<MemberId, ReplicaFitness> Others)
{
    public static FitnessView Empty { get; } =
        new(MemberId.None, ReplicaFitness.Unknown, ImmutableDictionary<MemberId, ReplicaFitness>.Empty);

    /// <summary>
    /// The services of which this replica reaches no node, in order. Only those count whose nodes are known to answer probes: a firewall
    /// may drop the probes of all replicas, and pass the packets of clients.
    /// </summary>
    public ImmutableArray<string> Unreached { get; init; } = [];

    /// <summary>The services that this replica has lost with its private network. No comparison with others is possible then.</summary>
    public ImmutableHashSet<string> CutOff { get; init; } = [];

    /// <summary>Why clients should use another replica for all services; null if they need not.</summary>
    public string? Unfitness { get; init; }

    public ImmutableArray<MemberId> Drained { get; init; } = [];

    /// <summary>The public interfaces that the members have reported last, also those that have failed since.</summary>
    public ClusterNetworks Networks { get; init; } = ClusterNetworks.None;

    /// <summary>This replica is drained and has a leader, but no replica that is not drained takes clients.</summary>
    public bool IsLastResort { get; init; }

    /// <summary>
    /// This replica leaves all clients to a better one, although it has lost only some services. Their nodes answer to its source
    /// addresses, so their open connections continue only if these move. Without them, it can serve no other service either.
    /// </summary>
    public bool YieldsAll { get; init; }

    /// <summary><see cref="YieldsAll"/> has lasted long enough for routers to send new clients elsewhere.</summary>
    public bool ReleasesAddresses { get; init; }

    /// <summary>Whether another replica takes clients and is not drained.</summary>
    public bool HasRelief => Others.Keys.Any(other => Of(other).TakesAddresses);

    /// <summary>Whether only replicas can take over that have left their clients to this one.</summary>
    /// <param name="isRouted">With BGP, a drained replica needs time to announce its routes again.</param>
    public bool AwaitsStandIn(bool isRouted)
    {
        bool Yields(ReplicaFitness other) =>
            other.Services.Any(service => service.Value.IsLost && Own.Reaches(service.Key)) || Own.HasBetterAccess(other, address: null);
        bool StandsBack(MemberId other) => Yields(Reported(other)) || (isRouted && Drained.Contains(other));
        return Others.Keys.Any(StandsBack) && Others.Keys.All(other => StandsBack(other) || !Of(other).TakesAddresses);
    }

    /// <summary>What a replica says of itself, whether it is drained or not.</summary>
    public ReplicaFitness Reported(MemberId member) => member == Self ? Own : Others.GetValueOrDefault(member, ReplicaFitness.Unknown);

    public FloatingOffer OfferOf(MemberId member, FloatingDefinition floating) =>
        Reported(member).Floating.GetValueOrDefault(floating.Name);

    /// <summary>The fitness for comparisons, in which a drained replica replaces no other.</summary>
    public ReplicaFitness Of(MemberId member) =>
        Drained.Contains(member) ? Reported(member) with { TakesAddresses = false } : Reported(member);

    /// <summary>Whether another replica serves these services better than this one.</summary>
    /// <param name="wasReplaced">The last result for these services.</param>
    public bool IsReplaced(IEnumerable<string> services, bool wasReplaced, IPAddress? address = null) => Others.Keys.Select(Of)
        .Any(other => wasReplaced ? other.StillReplaces(Own, services, address) : other.Replaces(Own, services, address));
}
