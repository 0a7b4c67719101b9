using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Routing;

/// <summary>
/// The rules and routes of one IP version, searched as the kernel does. The kernel itself answers no question about an IPv4 source that is
/// on no interface. In a search, a prefix stands for those of its addresses that no longer prefix of a rule or route contains. Immutable.
/// </summary>
internal sealed class RoutingTables
{
    private readonly RoutingRule[] _rules;
    private readonly ILookup<(uint Table, Prefix Destination), RouteEntry> _routes;
    private readonly ILookup<uint, int> _lengths;

    public RoutingTables(bool isIPv6, IEnumerable<RoutingRule> rules, IEnumerable<RouteEntry> routes)
    {
        IsIPv6 = isIPv6;
        RouteEntry[] own = [.. routes.Where(route => route.IsIPv6 == isIPv6)];
        // A kernel without policy routing lists no rules.
        _rules = [.. rules.Where(r => r.IsIPv6 == isIPv6).DefaultIfEmpty(new(isIPv6, 0, RuleAction.Lookup, RouteEntry.MainTable))];
        _routes = own.OrderByDescending(r => r.Source.Length).ThenBy(r => r.Metric).ThenByDescending(r => r.Preference)
            .ToLookup(r => (r.Table, r.Destination));
        _lengths = own.Select(r => (r.Table, r.Destination.Length)).Distinct().OrderDescending().ToLookup(r => r.Table, r => r.Length);
        Sources = [default, .. _rules.Select(r => r.From), .. own.Select(r => r.Source)];
        Destinations = [default, .. _rules.Select(r => r.To), .. own.Select(r => r.Destination)];
        Subnets = own.Where(r => r is { Type: RouteType.Unicast, Destination.Length: > 0, Hops: [{ Gateway: null }] })
            .ToLookup(r => r.Hops[0].Ifindex, r => r.Destination);
        Uplinks =
            [.. own.Where(r => r is { Type: RouteType.Unicast, Destination.Length: <= 1 }).SelectMany(r => r.Hops, (_, h) => h.Ifindex)];
        SummarizedInterfaces = [.. own.Where(r => r.IsSummary).SelectMany(r => r.Hops).Select(hop => hop.Ifindex)];
    }

    public bool IsIPv6 { get; }

    /// <summary>The prefixes at which the result of a search can change.</summary>
    public HashSet<Prefix> Sources { get; }

    /// <inheritdoc cref="Sources"/>
    public HashSet<Prefix> Destinations { get; }

    /// <summary>What each interface reaches without a gateway.</summary>
    public ILookup<int, Prefix> Subnets { get; }

    /// <summary>The interfaces with a default route in any table. VPN clients add it in two halves.</summary>
    public HashSet<int> Uplinks { get; }

    public HashSet<int> SummarizedInterfaces { get; }

    /// <summary>Returns the routes of the longest prefix that has a hop on an accepted interface, the best one first.</summary>
    /// <param name="output">The interface for rules that ask for one.</param>
    public RouteEntry[] Find(Prefix source, Prefix destination, Func<int, bool> accepts, Link? output = null)
    {
        uint next = 0;
        foreach (RoutingRule rule in _rules)
        {
            if (rule.Priority < next || rule.Action == RuleAction.Nothing || !rule.Matches(source, destination, output))
                continue;
            if (rule.Action == RuleAction.Goto)
            {
                next = _rules.Select(r => r.Priority).Contains(rule.Target) ? rule.Target : next;
                continue;
            }

            if (rule.Action != RuleAction.Lookup)
                return [];
            RouteEntry[] found = FindIn(rule.Target != 0 ? rule.Target : output?.VrfTable ?? 0, source, destination, accepts);
            if (found is [] or [{ Type: RouteType.Throw }, ..])
                continue;
            if (found[0].Type != RouteType.Unicast || found[0].Destination.Length > rule.SuppressedLength)
                return [.. found.TakeWhile(route => route.Type == RouteType.Unicast)];
        }

        return [];
    }

    private RouteEntry[] FindIn(uint table, Prefix source, Prefix destination, Func<int, bool> accepts)
    {
        foreach (int length in _lengths[table])
        {
            if (length > destination.Length)
                continue;
            RouteEntry[] found = [.. _routes[(table, destination.Cut(length))].Where(Applies)];
            // A summary stands for longer prefixes, which an unreachable default route does not hide.
            if (Array.Exists(found, route => route.IsSummary) && found[0].Type != RouteType.Unicast)
                return Array.FindAll(found, route => route.IsSummary);
            if (found.Length > 0)
                return found;
        }

        return [];

        bool Applies(RouteEntry route) =>
            route.Source.Contains(source) && (route.Type != RouteType.Unicast || route.Hops.Any(hop => accepts(hop.Ifindex)));
    }
}
