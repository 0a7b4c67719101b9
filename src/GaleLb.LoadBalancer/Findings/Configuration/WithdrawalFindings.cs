using GaleLb.DataPlane;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.State;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Findings.Configuration;

/// <summary>Names the addresses that withdraw_after has withdrawn, and the services for which that key can do nothing.</summary>
internal static class WithdrawalFindings
{
    public static IEnumerable<Finding> Find(DataPlaneOptions options, ClusterState state) =>
        state.Services.Values.Select(service => service.Definition).Where(service => service.WithdrawAfterMs > 0)
            .SelectMany(service => options.RoutesAddresses ? Withdrawn(service, state) : [WithoutEffect(service)]);

    private static IEnumerable<Finding> Withdrawn(ServiceDefinition service, ClusterState state) =>
        service.Addresses.Where(state.WithdrawnAddresses.Contains).Select(address => new Finding(
            FindingCode.AddressWithdrawn,
            $"No replica announces {address} until it has had a healthy node for announce_after. If its clients still come to this "
            + "site, remove the static route to its whole network from the routing daemons.")
        {
            Service = service.Name,
            Subject = address.ToString(),
            IsOfCluster = true,
        });

    private static Finding WithoutEffect(ServiceDefinition service) => new(
        FindingCode.WithdrawalWithoutBgp,
        "withdraw_after has no effect, because only routes can be withdrawn. Set failover = \"bgp\" on all replicas, or remove the key.")
    {
        Service = service.Name,
        IsOfCluster = true,
    };
}
