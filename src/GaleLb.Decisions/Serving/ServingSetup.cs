using GaleLb.State.Log;

namespace GaleLb.Decisions.Serving;

/// <summary>How the clients of a service address come to a replica.</summary>
public enum AddressMode
{
    /// <summary>Addresses do not move (failover = "none").</summary>
    Fixed,

    /// <summary>One replica holds each address with a lease (failover = "arp").</summary>
    Leased,

    /// <summary>Routers spread the clients over all replicas that offer an address (failover = "bgp").</summary>
    Routed,
}

/// <summary>What the configuration says about a replica's part in serving clients. It does not change while the process runs.</summary>
public sealed record ServingSetup(MemberId Self, AddressMode Mode)
{
    public bool IsWitness { get; init; }

    /// <summary>Whether it has NAT source addresses that move, and copies the L4 flows of the other replicas.</summary>
    public bool HasSources { get; init; }

    /// <summary>Whether the routing daemon announces these addresses. Otherwise they move by ARP.</summary>
    public bool AnnouncesSources { get; init; }

    /// <inheritdoc cref="State.Addresses.FailoverTime.Extension"/>
    public TimeSpan Extension { get; init; }
}
