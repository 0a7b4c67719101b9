using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Addresses;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Serving;

/// <summary>
/// The state machine that decides whether a replica serves clients. The caller observes the facts about four times a second, passes them
/// to <see cref="Next"/>, and acts on the <see cref="Decision"/>. <see cref="ServingRules"/> has all conditions.
/// </summary>
public sealed record ServingState(ServingSetup Setup)
{
    /// <summary>The fitness that this replica reports, and that of the others.</summary>
    public FitnessView View { get; internal init; } = FitnessView.Empty;

    public ServingDecision Decision { get; internal init; } = ServingDecision.Starting;

    internal CopyWait Copies { get; init; } = new();

    internal RouteWait Route { get; init; } = new();

    internal ProbeHistory Probes { get; init; } = new();

    /// <summary>Whether the disk refuses writes, and since when that has been so.</summary>
    internal (bool HasFailed, TimeSpan Since) Disk { get; init; }

    /// <summary>What the sockets show of BGP, and since when.</summary>
    internal (BgpSession Shown, TimeSpan Since) Session { get; init; }

    /// <summary>Since when it leaves all clients to a better replica; null while it does not.</summary>
    internal TimeSpan? YieldsSince { get; init; }

    /// <summary>Since when it is drained without a replica that relieves it; null while it is not.</summary>
    internal TimeSpan? AloneSince { get; init; }

    /// <summary>Since when it only keeps its source addresses, beside a replica that has a leader; null while it does not.</summary>
    internal TimeSpan? SupersededSince { get; init; }

    /// <summary>Since when it has no leader, while a majority may exist without it; null otherwise.</summary>
    internal TimeSpan? OutOfTouchSince { get; init; }

    /// <summary>When it last had no leader, and no node or no proof yet that they answer.</summary>
    internal TimeSpan? IsolatedAt { get; init; }

    /// <summary>Whether clients could be routed here, in the last round and in any round.</summary>
    internal (bool Now, bool Ever) CanRoute { get; init; }

    /// <summary>The service addresses with the names of their services, as of these records.</summary>
    internal (ImmutableSortedDictionary<string, ServiceRecord>? Of, ImmutableArray<(IPAddress Address, string[] Services)> All) Addresses
    {
        get;
        private init;
    }

    public ServingState Next(ServingFacts facts) => new ServingRules(WithAddresses(facts), facts).Apply();

    private ServingState WithAddresses(ServingFacts facts)
    {
        if (ReferenceEquals(Addresses.Of, facts.State.Services))
            return this;
        var services = ServiceAddresses.ServicesAt(facts.State);
        return this with
        {
            Addresses = (facts.State.Services, [.. ServiceAddresses.Of(facts.State).Select(a => (a.Value, services[a.Key].ToArray()))]),
        };
    }
}
