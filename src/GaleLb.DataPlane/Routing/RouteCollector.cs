using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Routing;

/// <summary>
/// Collects the routes of a dump in bounded memory. A full BGP table has a million routes, and the same few gateways in all of them. So if
/// one program has put too many into a table, a default route of last resort stands for them. Pure.
/// </summary>
internal sealed class RouteCollector
{
    public const int GroupMax = 4096;

    private readonly List<RouteEntry> _kept = [];
    private readonly Dictionary<(bool IsIPv6, uint Table, byte Protocol), Group> _groups = [];

    /// <summary>How many routes were added.</summary>
    public int Count { get; private set; }

    public IEnumerable<RouteEntry> Routes =>
    [
        .. _kept.Where(route => !IsSummarized(route)),
        .. _groups.Where(g => g.Value.Count > GroupMax).Select(g => Summarize(g.Key.IsIPv6, g.Key.Table, g.Value)),
    ];

    public void Add(RouteEntry route)
    {
        Count++;
        if (route.Type is not (RouteType.Unicast or (>= RouteType.Blackhole and <= RouteType.Throw)))
            return;
        // Each IPv6 service address on lo has such a route. It leads to no client, and would only take room in the map.
        if (route.IsOfLoopbackAddress)
            return;
        if (!_groups.TryGetValue(KeyOf(route), out Group? group))
            _groups[KeyOf(route)] = group = new Group();
        if (IsRemote(route))
        {
            group.Count++;
            foreach (RouteHop hop in route.Type == RouteType.Unicast ? route.Hops : [])
                group.Uses[hop] = group.Uses.GetValueOrDefault(hop) + 1;
        }

        if (!IsSummarized(route))
            _kept.Add(route);
    }

    public bool IsSummarized(RouteEntry route) => IsRemote(route) && _groups.GetValueOrDefault(KeyOf(route))?.Count > GroupMax;

    private static (bool, uint, byte) KeyOf(RouteEntry route) => (route.IsIPv6, route.Table, route.Protocol);

    /// <summary>Default routes and the subnets of interfaces are always kept.</summary>
    private static bool IsRemote(RouteEntry route) =>
        route.Destination.Length > 0 && (route.Type != RouteType.Unicast || route.Hops.All(hop => hop.Gateway is not null));

    /// <summary>Takes the most common gateway of each interface, with the number of its routes as the weight.</summary>
    private static RouteEntry Summarize(bool isIPv6, uint table, Group group)
    {
        IEnumerable<RouteHop> weighted = group.Uses.Select(use => use.Key with { Weight = use.Value });
        IEnumerable<RouteHop> hops =
            weighted.OrderBy(hop => hop.Ifindex).ThenByDescending(hop => hop.Weight).DistinctBy(hop => hop.Ifindex);
        return new RouteEntry(isIPv6, table, default, RouteType.Unicast, [.. hops]) { Metric = uint.MaxValue, IsSummary = true };
    }

    private sealed class Group
    {
        public int Count { get; set; }

        public Dictionary<RouteHop, int> Uses { get; } = [];
    }
}
