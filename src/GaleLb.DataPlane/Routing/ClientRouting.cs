using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Routing;

/// <summary>The interfaces of a replica, by their indexes.</summary>
/// <param name="PrivateSubnet">The IPv6 clients that are answered on the private interface; null if there are none.</param>
internal sealed record RoutingSides(ImmutableArray<int> Public, int Private, Prefix? PrivateSubnet)
{
    /// <summary>Only a shared machine serves clients that it routes itself, such as containers and peers of a VPN.</summary>
    public bool IsShared { get; init; }
}

/// <summary>A next hop of answers.</summary>
/// <param name="Gateway">Null if the client is on the link.</param>
/// <param name="IsFoundByKernel">bpf_redirect_neigh finds the right neighbour if it is only given the interface.</param>
internal sealed record ClientHop(Link Link, IPAddress? Gateway, int Weight, bool IsFoundByKernel, RouteEntry Route);

/// <summary>
/// Decides where the answers of one IP version leave: by a route of a public interface if there is one, otherwise by the best route.
/// Clients behind this machine are answered where they are. Interfaces without a carrier have no routes. Immutable.
/// </summary>
internal sealed class ClientRouting
{
    private readonly RoutingTables _tables;
    private readonly RoutingSides _sides;
    private readonly Dictionary<int, Link> _working;

    /// <summary>The subnets of several public interfaces, the longest first.</summary>
    private readonly List<(Prefix Subnet, int Ifindex)> _homes = [];

    public ClientRouting(RoutingTables tables, NetworkSnapshot network, RoutingSides sides)
    {
        _tables = tables;
        _sides = tables.IsIPv6 ? sides : sides with { PrivateSubnet = null };
        _working = network.Links.Where(link => link is { IsUp: true, HasCarrier: true, Ifindex: not Link.LoopbackIfindex })
            .ToDictionary(link => link.Ifindex);
        AddressFamily family = IsIPv6 ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork;
        IEnumerable<(Prefix, int)> subnets =
            from ifindex in sides.Public
            where sides.Public.Length > 1 && _working.ContainsKey(ifindex)
            from subnet in network.AddressesOf(ifindex).Where(a => a.IsGlobal && a.Address.AddressFamily == family)
                .Select(a => Prefix.Of(a.Address).Cut(a.PrefixLength)).Concat(tables.Subnets[ifindex])
            orderby subnet.Length
            select (subnet, ifindex);
        foreach ((Prefix subnet, int ifindex) in subnets)
        {
            if (HomeOf(subnet) != ifindex && !_homes.Exists(home => home.Subnet == subnet))
                _homes.Insert(0, (subnet, ifindex));
        }
    }

    public bool IsIPv6 => _tables.IsIPv6;

    /// <summary>The prefixes of service addresses at which the choice can change.</summary>
    public IEnumerable<Prefix> Sources => _tables.Sources.Union(_homes.Select(home => home.Subnet));

    /// <summary>The prefixes of clients at which the choice can change.</summary>
    public IEnumerable<Prefix> Clients => _tables.Destinations.Union([_sides.PrivateSubnet.GetValueOrDefault()]);

    /// <summary>Returns no hop if there is no route.</summary>
    public ClientHop[] Choose(Prefix service, Prefix client)
    {
        if (IsInPrivateSubnet(client) && FindOn(_sides.Private, service, client) is [{ IsFoundByKernel: true }, ..] near)
            return near;
        ClientHop[] found = Find(service, client, _sides.Public.Contains);
        if (_sides.IsShared && Find(service, client, _ => true) is [{ } best] && LeadsBehind(best, found))
            return [best];
        if (found.Length > 0)
            return found;
        // Some rules apply only when the interface is given.
        int home = HomeOf(service);
        return _sides.Public.OrderBy(ifindex => ifindex != home).Select(ifindex => FindOn(ifindex, service, client))
            .FirstOrDefault(hops => hops.Length > 0) ?? Find(service, client, _ => true);
    }

    /// <summary>
    /// Whether the programs need no map for this choice. A range that is blackholed below a default route needs none: the kernel drops its
    /// answers, and counting them would slow down all others.
    /// </summary>
    public bool IsUsual(Prefix client, ClientHop[] hops)
    {
        if (_sides.Public is not [int only])
            return false;
        int usual = IsInPrivateSubnet(client) ? _sides.Private : only;
        return hops.Length == 0 ? client.Length > 0 : Array.TrueForAll(hops, hop => hop.IsFoundByKernel && hop.Link.Ifindex == usual);
    }

    /// <summary>
    /// Whether a hop is more specific than the public ones, and leads to a network that has no other router. The clients of a private or
    /// management network may have come through its router, which must then see the answers.
    /// </summary>
    private bool LeadsBehind(ClientHop hop, ClientHop[] publicHops)
    {
        int ifindex = hop.Link.Ifindex;
        if (ifindex == _sides.Private || _sides.Public.Contains(ifindex) || _tables.Uplinks.Contains(ifindex))
            return false;
        return (hop.Gateway is null || hop.Link.IsHeaderless)
            && Array.TrueForAll(publicHops, other => other.Route.Destination.Length < hop.Route.Destination.Length);
    }

    private bool IsInPrivateSubnet(Prefix client) => _sides.PrivateSubnet?.Contains(client) == true;

    /// <summary>The interface where a service address belongs; 0 if there is none.</summary>
    private int HomeOf(Prefix service) => _homes.Find(home => home.Subnet.Contains(service)).Ifindex;

    private ClientHop[] FindOn(int ifindex, Prefix service, Prefix client) =>
        Find(service, client, other => other == ifindex, _working.GetValueOrDefault(ifindex));

    private ClientHop[] Find(Prefix service, Prefix client, Func<int, bool> isWanted, Link? output = null)
    {
        RouteEntry[] routes = _tables.Find(service, client, Accepts, output);
        int home = HomeOf(service);
        RouteEntry? atHome = Accepts(home) ? Array.Find(routes, r => r.Hops.Any(hop => hop.Ifindex == home)) : null;
        if ((atHome ?? routes.FirstOrDefault()) is not { } route)
            return [];
        return
        [
            .. from hop in route.Hops
               where atHome is null ? Accepts(hop.Ifindex) : hop.Ifindex == home
               let link = _working[hop.Ifindex]
               select new ClientHop(link, hop.Gateway, hop.Weight, IsFoundByKernel(service, client, route, link), route),
        ];

        bool Accepts(int ifindex) => isWanted(ifindex) && _working.ContainsKey(ifindex);
    }

    /// <summary>
    /// For IPv4, the kernel searches only the routes of the interface. For IPv6, the interface only decides among routes with the same
    /// metric, and not among the hops of one. The kernel would then solicit the gateway of one interface on another one.
    /// </summary>
    private bool IsFoundByKernel(Prefix service, Prefix client, RouteEntry route, Link link)
    {
        bool isOnlyPublic = _sides.Public is [int only] && only == link.Ifindex;
        if (isOnlyPublic && route.IsSummary)
            return true;
        bool mayLeadElsewhere = !isOnlyPublic && _tables.SummarizedInterfaces.Any(ifindex => ifindex != link.Ifindex);
        if (!IsIPv6)
            return !(route.IsSummary && mayLeadElsewhere);
        if (mayLeadElsewhere)
            return false;
        RouteEntry[] best = _tables.Find(service, client, _ => true, link);
        IEnumerable<RouteEntry> preferred = best.Where(r => (r.Metric, r.Source) == (best[0].Metric, best[0].Source));
        return preferred.FirstOrDefault(r => r.Hops.Any(IsOnLink))?.Hops.All(IsOnLink) == true;

        bool IsOnLink(RouteHop hop) => hop.Ifindex == link.Ifindex;
    }
}
