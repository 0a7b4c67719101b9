namespace GaleLb.State;

/// <summary>What operators get with each state version, for the status of a cluster that has not reached it.</summary>
public static class StateFeatures
{
    private static readonly (uint Version, string Feature)[] All =
    [
        (4, "port ranges"),
        (5, "failover of addresses"),
        (5, "the scheduler least_load"),
        (6, "nodes without gale-node"),
        (6, "proxy_protocol, allow, backup_nodes and slow_start of services"),
        (7, "galectl restore, galectl apply, reloads and groups"),
        (7, "pools of addresses"),
        (7, "new services that wait for their checks"),
        (7, "connections that end after their node has left a service"),
        (7, "nodes, backup_use, flow_grace, idle_timeout and client_limits of services"),
        (7, "names of services with more than 63 characters"),
        (7, "the schedulers first and least_connections"),
        (7, "checks of type tls, udp, dns and mysql, and those with steps, headers or files"),
        (7, "hold, family and the default name_servers of nodes from DNS"),
        (8, "sources of nodes whose commands name their owner"),
        (8, "changes and restores above 6 MiB, and limits that keep exports and backups usable"),
        (8, "nodes from DNS for tokens with nodes: or allow:local"),
    ];

    /// <summary>Returns the features that need a later version than <paramref name="version"/>.</summary>
    public static IEnumerable<string> After(uint version) => All.Where(f => f.Version > version).Select(f => f.Feature);
}
