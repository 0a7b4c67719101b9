using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Local;

/// <summary>Adapts a file that all replicas can have to the one that runs here.</summary>
internal static class OwnEntry
{
    /// <summary>Returns the options with the role and the source addresses of this replica's entry in the quorum.</summary>
    /// <exception cref="StartException">There is no such entry, or the rest of the file contradicts it.</exception>
    public static LoadBalancerOptions Apply(LoadBalancerOptions options, LocalInterface privateSide)
    {
        IPEndPoint self = ReplicaIdentity.Find(options, privateSide).Endpoint;
        ReplicaAddress own = options.Quorum.Addresses.First(entry => entry.ToEndPoint().Equals(self));
        if (own.IsWitness == false && options.Quorum.IsWitness)
        {
            throw new StartException(
                $"load_balancer_quorum.role: is \"witness\", but the entry of this replica ({own}) says \"balancer\"; expected only one.");
        }

        if (own.IsWitness ?? options.Quorum.IsWitness)
            return options with { Quorum = options.Quorum with { IsWitness = true } };
        CheckSources(options, own);
        CheckNodes(options, own);
        return own.SourceAddresses.IsEmpty
            ? options
            : options with { DataPlane = options.DataPlane with { SourceAddresses = own.SourceAddresses } };
    }

    private static void CheckSources(LoadBalancerOptions options, ReplicaAddress own)
    {
        ImmutableArray<IPAddress> sources = options.DataPlane.SourceAddresses;
        if (own.Contradicts(sources))
        {
            throw new StartException(
                $"data_plane.source_addresses: differs from source_addresses of this replica ({own}) in load_balancer_quorum.addresses; "
                + "expected them only there.");
        }

        if (options.Quorum.Addresses.FirstOrDefault(entry => entry != own && entry.SourceAddresses.Any(sources.Contains)) is { } other)
        {
            throw new StartException(
                $"data_plane.source_addresses: load_balancer_quorum.addresses gives {other.SourceAddresses.First(sources.Contains)} to "
                + $"replica {other}; expected an unused address for each replica.");
        }
    }

    private static void CheckNodes(LoadBalancerOptions options, ReplicaAddress own)
    {
        LocalNodeLimits limits = new(options.PublicInterface.Failover == AddressFailover.Bgp, options.DataPlane.SourceNat)
        {
            AnnouncesSources = options.DataPlane.AnnounceSourceAddresses,
        };
        foreach (NodeDefinition node in options.Nodes.Where(node => node.Address.Equals(own.Ip)))
        {
            if (limits.FindConflicts(node, options.Services, options.OneInterface).FirstOrDefault() is { } conflict)
                throw new StartException($"nodes.{node.Name}.ip: {conflict}.");
        }
    }
}
