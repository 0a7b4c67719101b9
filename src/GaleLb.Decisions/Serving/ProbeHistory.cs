using System.Collections.Immutable;
using GaleLb.Decisions.Leases;
using GaleLb.State.Forwarding;

namespace GaleLb.Decisions.Serving;

/// <summary>
/// Remembers for which services probes can pass. A firewall may drop all probes and admit the clients, so a failed probe alone proves
/// nothing.
/// </summary>
internal sealed record ProbeHistory
{
    private static readonly ImmutableSortedSet<string> None = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    /// <summary>The services of which a node has answered a probe of any replica.</summary>
    public ImmutableSortedSet<string> Answered { get; private init; } = None;

    /// <summary>
    /// The same since this replica last had a leader. A firewall may have begun to drop all probes long before. A TCP service also counts
    /// if it was still waiting for its first probe then, which takes minutes where nodes have many services.
    /// </summary>
    public ImmutableSortedSet<string> AnsweredLately { get; private init; } = None;

    /// <summary>Whether a probe of this replica has ever passed. A firewall may admit its clients, but only the probes of others.</summary>
    public bool HasPassed { get; private init; }

    public ProbeHistory Next(ReplicaFitness own, ServingFacts facts)
    {
        ReplicaFitness[] all = [own, .. facts.Others.Values];
        ImmutableSortedSet<string> passing = None.Union(own.Services.Keys.Where(service => all.Any(one => one.Of(service).HasPassed)));
        IEnumerable<string> lately = facts is { HasLeader: true, Others.IsEmpty: false } ? [] : AnsweredLately;
        // The nodes of a UDP service need not answer TCP at all.
        if (facts.HasLeader)
            lately = lately.Concat(facts.Paths.Unprobed.Where(name => facts.State.FindService(name)?.Definition.Protocol != Protocol.Udp));
        return new ProbeHistory
        {
            Answered = passing.Union(Answered.Where(own.Services.ContainsKey)),
            AnsweredLately = passing.Union(lately.Where(own.Services.ContainsKey)),
            HasPassed = HasPassed || own.Services.Values.Any(reach => reach.HasPassed),
        };
    }
}
