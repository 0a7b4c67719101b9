using System.Net;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Forwarding;
using Google.Protobuf;

namespace GaleLb.LoadBalancer.Findings.Configuration;

/// <summary>Finds NAT source addresses with which a failover cannot work.</summary>
internal static class SourceAddressFindings
{
    public static IEnumerable<Finding> Find(
        DataPlaneOptions options, ClusterState state, MachineView machine, IEnumerable<Introduction> members)
    {
        if (!options.CopyFlows)
            return [];
        Introduction[] balancers = [.. members.Where(member => !member.Witness)];
        bool areAnnounced = options.RoutesAddresses && options.AnnounceSourceAddresses;
        return Shared(options, balancers).Concat(
            areAnnounced ? BesideNodes(options, state, machine, balancers) : Immovable(options, state, machine, balancers));
    }

    /// <summary>A replica may have the address of a lost one that it replaces. It has never met that one.</summary>
    private static IEnumerable<Finding> Shared(DataPlaneOptions options, Introduction[] balancers) => options.SourceAddresses
        .Where(source => balancers.Any(other => other.OwnAddresses.Contains(ByteString.CopyFrom(source.GetAddressBytes()))))
        .Select(source => new Finding(
            FindingCode.SourceAddressShared,
            $"Several replicas have the source address {source}, so only one of them can serve clients. Give each replica its own "
            + "source_addresses in its entry of load_balancer_quorum.addresses, and restart them one by one.")
        {
            Subject = source.ToString(),
            IsOfCluster = true,
        });

    /// <summary>Nodes in the subnet of a source address ask for it by ARP, so they never use a route to another rack.</summary>
    private static IEnumerable<Finding> BesideNodes(
        DataPlaneOptions options, ClusterState state, MachineView machine, Introduction[] balancers) =>
        from subnet in machine.Find(options.PrivateInterface).Subnets
        from source in options.SourceAddresses
        where subnet.Contains(source) && balancers.Any(other => IsOutside(other, subnet)) && HasL4Node(state, subnet)
        select new Finding(
            FindingCode.SourceAddressCannotMove,
            $"Nodes in {subnet} follow no route to the source address {source}, so their L4 connections hang if a replica in another "
            + "network takes it over. Use source_addresses outside the subnets of all nodes and replicas.")
        {
            Subject = source.ToString(),
            IsOfCluster = true,
        };

    private static bool IsOutside(Introduction replica, IPNetwork subnet) => replica.OwnAddresses.Count > 0
        && !replica.OwnAddresses.Where(bytes => bytes.Length is 4 or 16).Any(bytes => subnet.Contains(new IPAddress(bytes.Span)));

    private static bool HasL4Node(ClusterState state, IPNetwork subnet) => state.Nodes.Values
        .Where(node => node.Place is { } place && subnet.Contains(place.Address))
        .Any(node => state.Services.Values.Any(service => service.Forwarded.Forwarding == ForwardingMode.L4 && service.Includes(node)));

    private static IEnumerable<Finding> Immovable(
        DataPlaneOptions options, ClusterState state, MachineView machine, Introduction[] balancers)
    {
        IPNetwork[] segment = [.. machine.Find(options.PrivateInterface).Subnets];
        bool IsOnSegment(IPAddress address) => segment.Any(subnet => subnet.Contains(address));

        // If the own addresses are outside of the subnet too, routes or a provider move them, and not ARP.
        if (!options.SourceAddresses.All(IsOnSegment) || !state.Services.Values.Any(s => s.Forwarded.Forwarding == ForwardingMode.L4))
            return [];
        string remedy = options.RoutesAddresses
            ? "Set data_plane.announce_source_addresses = true on all replicas, and export these routes (docs/operations/bgp.md)."
            : "Put all replicas and source addresses into one subnet, remove source_addresses, use L3, or use BGP with "
                + "data_plane.announce_source_addresses.";
        return state.Addresses.Values.Where(a => a.IsSource && !IsOnSegment(a.Address)).Join(
            balancers, source => source.Home.Value, home => home.MemberId, (source, home) => new Finding(
                FindingCode.SourceAddressCannotMove,
                $"The source address {source.Address} is outside the private network of another replica, so its L4 connections hang if "
                + $"{home.Address} fails. {remedy}")
            {
                Subject = source.Address.ToString(),
                IsOfCluster = true,
            });
    }
}
