using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Platform;
using GaleLb.State.Commands;

namespace GaleLb.LoadBalancer.Local;

/// <summary>This replica's entry in the configured list of addresses.</summary>
/// <param name="Endpoint">This replica's own entry in the list.</param>
/// <param name="Peers">All entries of the list, including its own, as "ip:port" in the same order.</param>
/// <param name="ApiAddress">The address of its REST API on the private interface.</param>
internal sealed record ReplicaIdentity(IPEndPoint Endpoint, ImmutableArray<string> Peers, string ApiAddress, string Version)
{
    public string Address { get; } = Endpoint.ToString();

    /// <summary>Whether this replica only votes.</summary>
    public bool IsWitness { get; init; }

    /// <summary>Whether this replica takes part in no bootstrap.</summary>
    public bool JoinsOnly { get; init; }

    /// <summary>Whether the file has no services, and lists no other replica.</summary>
    public bool IsMachineOnly { get; init; }

    /// <summary>The limit for messages of replicas. One holds the largest log entry together with smaller ones.</summary>
    public const int PeerMessageBytesMax = EntrySize.BytesMax + (2 << 20);

    /// <exception cref="StartException">The list names no address of the private interface, or several.</exception>
    public static ReplicaIdentity Find(LoadBalancerOptions options, LocalInterface privateSide)
    {
        ImmutableArray<ReplicaAddress> list = options.Quorum.Addresses;
        ReplicaAddress[] own = [.. list.Where(a => privateSide.Has(a.Ip))];
        // Replicas that share one address differ in their ports.
        ReplicaAddress[] atOwnPort = [.. own.Where(a => a.Port == options.PrivateInterface.LoadBalancerPort)];
        if (atOwnPort is [var only] && own.All(a => a.Ip.Equals(only.Ip)))
            own = atOwnPort;
        string has = string.Join(", ", privateSide.Addresses.Select(a => a.Address));
        if (own.Length == 0)
        {
            throw new StartException(
                $"load_balancer_quorum.addresses: none of {string.Join(", ", list)} belongs to this machine; {privateSide.Name} has "
                + $"{has}.");
        }

        if (own.Length > 1)
        {
            throw new StartException(
                $"load_balancer_quorum.addresses: {string.Join(" and ", own.AsEnumerable())} both belong to this machine; expected one "
                + "address per replica.");
        }

        IPEndPoint endpoint = own[0].ToEndPoint();
        return new ReplicaIdentity(
            endpoint, [.. list.Select(a => a.ToString())], new IPEndPoint(endpoint.Address, options.PrivateInterface.ApiPort).ToString(),
            ProgramInfo.Of(typeof(ReplicaIdentity)).Release)
        {
            IsWitness = own[0].IsWitness ?? options.Quorum.IsWitness,
            JoinsOnly = options.Quorum.JoinsOnly,
            IsMachineOnly = options.Quorum.IsMachineOnly,
        };
    }
}
