using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.State.Nodes;

namespace GaleLb.Decisions.Serving;

/// <summary>What a replica does for clients, and why. Each reason is a sentence for operators, or null if there is none.</summary>
public sealed record ServingDecision
{
    /// <summary>The decision of a process that has observed nothing yet.</summary>
    public static ServingDecision Starting { get; } = new() { Unready = "this replica is starting", Unrouted = "this replica is starting" };

    /// <summary>Why it takes no address. It keeps the leases that no other replica can take.</summary>
    public string? Unready { get; init; }

    /// <summary>Why clients should use another replica for all services.</summary>
    public string? Unfitness { get; init; }

    /// <summary>
    /// Whether it gives up all addresses, although it has lost only some services. Their nodes answer to its source addresses, so their
    /// open connections continue only if these move. Without them, it can serve no other service either.
    /// </summary>
    public bool ReleasesAddresses { get; init; }

    /// <summary>Whether it is drained and has a leader, but no replica that is not drained takes clients.</summary>
    public bool IsLastResort { get; init; }

    /// <summary>Why it offers no address to the routing daemon.</summary>
    public string? Unrouted { get; init; }

    /// <summary>Whether it could offer them, but leaves all clients to other replicas.</summary>
    public bool IsRelieved { get; init; }

    /// <summary>The service addresses to put on lo and to take away; null to leave those of an earlier process alone.</summary>
    public ImmutableArray<(IPAddress Address, bool IsOffered)>? Routes { get; init; }

    /// <summary>The addresses that it withholds from the routing daemon because of a fault, each with the reason.</summary>
    public ImmutableSortedDictionary<IPAddress, string> Withheld { get; init; } =
        ImmutableSortedDictionary.Create<IPAddress, string>(IpKey.Order);

    /// <summary>The addresses for whose clients it still lacks a default route after its start.</summary>
    public ImmutableArray<IPAddress> AwaitingRoute { get; init; } = [];

    /// <summary>Whether it has seen no routing daemon, and no client either.</summary>
    public bool MissesDaemon { get; init; }

    /// <summary>Whether it drops segments without a flow instead of refusing them, because routers may soon send them elsewhere.</summary>
    public bool PausesResets { get; init; }

    public LeaderRank Rank { get; init; }

    /// <summary>Why its rank is not the best.</summary>
    public string? RankReason { get; init; }
}
