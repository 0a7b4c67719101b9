using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.Decisions.Serving;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>Describes which service addresses a replica cannot hold because of its public interfaces.</summary>
internal static class NetworkWarnings
{
    /// <summary>Returns why the clients of an address cannot reach a replica, as the rest of a sentence about it, or null.</summary>
    public static string? FindObstacle(ClusterNetworks networks, MemberId member, IPAddress address)
    {
        if (networks.Serves(member, address))
            return null;
        return networks.InterfaceOf(member, address) is { } found
            ? $"has no link on {found.Interface}"
            : "reports no public interface in that network; see net_interface_public there";
    }

    /// <summary>Names an interface that can get no address. A replica may lack a network on purpose, so that is no warning.</summary>
    public static IEnumerable<string> Of(FitnessView view, ClusterState state)
    {
        if (view.Own.Networks is not { AreSeveral: true } own)
            yield break;
        IPAddress[] unplaced =
            [.. ServiceAddresses.Of(state).Values.Concat(ServiceAddresses.Floating(state)).Where(address => own.Find(address) is null)];
        if (unplaced.Length > 0 && own.Interfaces.Skip(1).FirstOrDefault(i => i is { HasLink: true, Subnets.IsEmpty: true }) is { } bare)
        {
            yield return $"{bare.Interface} has no subnet, so it gets no service address, and no other interface has a subnet for "
                + $"{List(unplaced)}; to fix it: `ip route add SUBNET dev {bare.Interface}`";
        }
    }

    private static string List(IEnumerable<IPAddress> addresses) => AddressFindings.List(addresses.Select(a => a.ToString()));
}
