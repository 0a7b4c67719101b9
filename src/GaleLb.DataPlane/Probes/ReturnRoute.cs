using System.Net;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Routing;

namespace GaleLb.DataPlane.Probes;

/// <summary>Asks the kernel what becomes of an answer after redirect_to_client (bpf/sides/private_route.h), which cannot tell.</summary>
internal static class ReturnRoute
{
    /// <inheritdoc cref="IPathObserver.FindReturnObstacle"/>
    /// <param name="hops">The next hops of the answer.</param>
    /// <param name="link">The interface on which the kernel takes an IPv4 client without a route for a neighbour.</param>
    public static string? FindObstacle(NetlinkSocket netlink, ClientHop[] hops, Link link, IPAddress client)
    {
        if (Route.Ask(netlink.Request, client).Type == RouteType.Local)
            return null;
        if (hops.Length == 0)
            return Answers(netlink, new NeighbourKey(link.Ifindex, client)) == true ? null : $"this machine has no route to {client}";
        return Array.Find(hops, hop => Answers(netlink, new NeighbourKey(hop.Link.Ifindex, hop.Gateway ?? client)) == false) switch
        {
            null => null,
            { Gateway: null } hop => $"{client} is in the network of {hop.Link.Name}, but does not answer there",
            var hop => $"the gateway {hop.Gateway} does not answer on {hop.Link.Name}",
        };
    }

    /// <summary>Whether the kernel has a neighbour's MAC address; null if it has not asked for it.</summary>
    private static bool? Answers(NetlinkSocket netlink, NeighbourKey key) => Neighbour.Ask(netlink.Request, key)?.IsUsable;
}
