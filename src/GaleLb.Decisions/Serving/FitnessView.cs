using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.State.Addresses;
using GaleLb.State.Log;

namespace GaleLb.Decisions.Serving;

/// <summary>The fitness of this replica and of the others that it knows to run, at one moment.</summary>
public sealed record FitnessView(MemberId Self, ReplicaFitness Own, ImmutableSortedDictionary<MemberId, ReplicaFitness> Others)
{
    public static FitnessView Empty { get; } =
        new(MemberId.None, ReplicaFitness.Unknown, ImmutableSortedDictionary<MemberId, ReplicaFitness>.Empty);

    /// <summary>
    /// The services of which this replica reaches no node, in order. Only those count whose nodes are known to answer probes: a firewall
    /// may drop the probes of all replicas, and pass the packets of clients.
    /// </summary>
    public ImmutableArray<string> Unreached { get; init; } = [];

    /// <summary>The services that this replica has lost together with its leader. No comparison with others may be possible then.</summary>
    public ImmutableSortedSet<string> CutOff { get; init; } = [];

    public ImmutableArray<MemberId> Drained { get; init; } = [];

    /// <summary>The public interfaces that the members have reported last, also those that have failed since.</summary>
    public ClusterNetworks Networks { get; init; } = ClusterNetworks.None;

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

    /// <summary>Whether this replica and another one can call each other, as Raft needs. It is always linked to itself.</summary>
    public bool IsLinkedTo(MemberId member)
    {
        ReplicaFitness other = Reported(member);
        // Before its first decision, a replica reports neither a rank nor whom it can call.
        bool callsBack = other.Rank is null || other.Calls.Contains(Self);
        return member == Self || (Own.Calls.Contains(member) && callsBack);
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
