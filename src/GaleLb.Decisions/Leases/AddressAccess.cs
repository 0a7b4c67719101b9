using System.Net;

namespace GaleLb.Decisions.Leases;

/// <summary>Who answers a replica on a public interface. More is better. The values are part of the protocol between replicas.</summary>
public enum Neighbourhood : byte
{
    Nobody = 0,
    Replicas = 1,
    Gateway = 2,
}

/// <summary>What a replica knows about the way of the clients of a service address through it.</summary>
public readonly record struct AddressAccess
{
    /// <summary>Who has answered for some time, if that is less than it should be; otherwise null.</summary>
    public Neighbourhood? HearsOnly { get; init; }

    /// <summary>A client that has failed here, and to which there is no route; null if there is none.</summary>
    public IPAddress? Unrouted { get; init; }

    /// <summary>Who answers steadily. It is reported only while another replica is impaired, and this one has lost nothing.</summary>
    public Neighbourhood Hears { get; init; }

    /// <summary>Whether this replica has routes to the clients that others report as <see cref="Unrouted"/>.</summary>
    public bool HasRoutes { get; init; }

    public LinkQuality ToGateway { get; init; }

    public LinkQuality ToNodes { get; init; }

    /// <summary>Whether answers have a default route. It is reported only with BGP, for addresses with an L4 service.</summary>
    public bool HasDefaultRoute { get; init; }

    /// <summary>Whether new clients keep arriving here, although another replica holds the address.</summary>
    public bool HasStrays { get; init; }

    /// <summary>How long ago the last client came; null if none has since the replica's start.</summary>
    public TimeSpan? Idle { get; init; }

    public bool IsImpaired => HearsOnly is not null || Unrouted is not null || (ToGateway.Loses | ToNodes.Loses) != FrameSizes.None;

    public bool Relieves(AddressAccess other) => Hears > other.HearsOnly || (HasRoutes && other.Unrouted is not null);

    /// <summary>Whether this replica is clearly better on one link, and no worse on the other.</summary>
    public bool CarriesMore(AddressAccess other) => ToGateway.Beats(other.ToGateway)
        ? ToNodes.Matches(other.ToNodes)
        : ToNodes.Beats(other.ToNodes) && ToGateway.Matches(other.ToGateway);

    /// <summary>Less is required than by <see cref="CarriesMore"/>, so that a single lost frame reverses no decision.</summary>
    public bool LosesLess(AddressAccess other) =>
        this is { HearsOnly: null, Unrouted: null } && LosesNoMore(other) && !other.LosesNoMore(this);

    private bool LosesNoMore(AddressAccess other) => ToGateway.LosesNoMore(other.ToGateway) && ToNodes.LosesNoMore(other.ToNodes);
}
