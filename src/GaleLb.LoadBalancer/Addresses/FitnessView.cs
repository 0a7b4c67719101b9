using System.Collections.Immutable;
using GaleLb.State.Addresses;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Addresses;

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

    /// <summary>Why clients should use another replica for all services; null if they need not.</summary>
    public string? Unfitness { get; init; }

    public ReplicaFitness Of(MemberId member) => member == Self ? Own : Others.GetValueOrDefault(member, ReplicaFitness.Unknown);

    /// <summary>Whether another replica serves these services better than this one.</summary>
    /// <param name="wasReplaced">The last result for these services.</param>
    public bool IsReplaced(IEnumerable<string> services, bool wasReplaced) =>
        Others.Values.Any(other => wasReplaced ? other.StillReplaces(Own, services) : other.Replaces(Own, services));
}
