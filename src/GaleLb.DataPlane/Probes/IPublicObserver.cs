using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;

namespace GaleLb.DataPlane.Probes;

/// <summary>Who should answer on a public interface, in one IP version.</summary>
/// <param name="Own">The sender of this replica's questions.</param>
/// <param name="Replicas">Addresses of other replicas.</param>
public sealed record PublicNeighbours(
    string Interface, IPAddress Own, ImmutableArray<IPNetwork> Subnets, ImmutableArray<IPAddress> Gateways,
    ImmutableArray<IPAddress> Replicas);

/// <summary>An ARP request or a neighbour solicitation.</summary>
/// <param name="From">This replica's own address, or a service address for which it has a lease.</param>
public readonly record struct NeighbourQuestion(string Interface, IPAddress From, IPAddress Target)
{
    /// <summary>
    /// From 1 on for questions that measure the link. Each is sent once, in the order of these numbers, and only to the MAC address from
    /// which the target has last answered.
    /// </summary>
    public int Number { get; init; }

    /// <summary>Whether its frame is padded to the size that the packets of clients can have.</summary>
    public bool IsLarge { get; init; }
}

/// <summary>Finds out whether clients can reach this replica. For one caller at a time.</summary>
public interface IPublicObserver
{
    ImmutableArray<IPAddress> HeldAddresses { get; }

    /// <summary>Returns an unused address, for which only a default route applies. It is only looked up.</summary>
    static IPAddress Elsewhere(AddressFamily family) => IPAddress.Parse(family == AddressFamily.InterNetwork ? "192.88.99.1" : "2001:2::1");

    ImmutableArray<PublicNeighbours> ReadNeighbours();

    /// <summary>Returns the public interface on which an address moves; null if routers can bring its clients to any.</summary>
    string? InterfaceOf(IPAddress service);

    /// <summary>Returns the questions that are answered within a second, and those that an expired lease forbids.</summary>
    Task<IReadOnlySet<NeighbourQuestion>> AskAsync(IReadOnlyCollection<NeighbourQuestion> questions);

    bool HasRoute(IPAddress service, IPAddress client);

    /// <summary>Announces a held address as if it had just arrived.</summary>
    void AnnounceAgain(IPAddress service);

    ImmutableArray<ServiceCounter> ReadServiceCounters();
}
