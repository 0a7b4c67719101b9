using System.Net.Sockets;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>
/// Drops packets in the kernel of the receiver, as if a switch had lost them. Packets that replicas forward are not affected.
/// </summary>
public static class Partition
{
    private const string Table = "galecut";

    /// <summary>Drops all packets from one replica to another, but not in the other direction.</summary>
    public static Task CutAsync(int from, int to) => DropAsync(Topology.Replica(to), $"ip saddr {Topology.PrivateAddress(from)}");

    /// <summary>Like <see cref="CutAsync"/>, but servers on the machines of replicas stay reachable.</summary>
    public static async Task CutPeersAsync(int from, int to)
    {
        await DropAsync(Topology.Replica(to), $"ip saddr {Topology.PrivateAddress(from)} tcp dport {Topology.LoadBalancerPort}");
        await DropAsync(Topology.Replica(to), $"ip saddr {Topology.PrivateAddress(from)} tcp sport {Topology.LoadBalancerPort}");
    }

    /// <summary>Drops the connections of other replicas to this one, as a firewall does. Its own connections to them work.</summary>
    public static Task ClosePortAsync(int replica) => DropAsync(Topology.Replica(replica), $"tcp dport {Topology.LoadBalancerPort}");

    /// <summary>Drops all packets from a node to a replica itself, including heartbeats.</summary>
    public static Task CutNodeAsync(int node, int replica) =>
        DropAsync(Topology.Replica(replica), $"ip saddr {Topology.NodeAddress(node)}");

    /// <summary>Drops a replica's responses to heartbeats of a node.</summary>
    public static Task CutAnswersAsync(int replica, int node) =>
        DropAsync(Topology.Node(node), $"ip saddr {Topology.PrivateAddress(replica)} tcp sport {Topology.NodePort}");

    /// <summary>Drops the connections that a replica opens to a node, for clients or for itself. Heartbeats are not affected.</summary>
    public static async Task CutServicesAsync(int replica, int node)
    {
        const int sourceOffset = 50;
        const string syn = "tcp flags syn / syn,ack";
        foreach (var host in (int[])[replica, sourceOffset + replica])
        {
            await DropAsync(Topology.Node(node), $"ip saddr {Topology.Address(2, host, AddressFamily.InterNetwork)} {syn}");
            await DropAsync(Topology.Node(node), $"ip6 saddr {Topology.Address(2, host, AddressFamily.InterNetworkV6)} {syn}");
        }
    }

    /// <summary>Makes a UDP port of a node look like that of a server that answers nothing.</summary>
    public static Task DropDatagramsAsync(int node, int port) => DropAsync(Topology.Node(node), $"udp dport {port}");

    /// <summary>Drops packets in both directions.</summary>
    public static async Task CutBothAsync(int one, int other)
    {
        await CutAsync(one, other);
        await CutAsync(other, one);
    }

    /// <summary>
    /// Lets a switch drop the frames from some ports to others, and no further ones. This also affects packets that replicas forward.
    /// </summary>
    public static Task SetSwitchCutsAsync(NetworkNamespace @switch, IEnumerable<(string From, string To)> ports) =>
        SetSwitchRulesAsync(@switch, Table, ports.Select(cut => $"iifname {cut.From} oifname {cut.To} drop"));

    /// <summary>Replaces the rules of nftables in one table of a switch.</summary>
    public static Task SetSwitchRulesAsync(NetworkNamespace @switch, string table, IEnumerable<string> rules) => Command.SucceedAsync(
        "nsenter", $"--net={@switch.Path}", "nft",
        $"add table bridge {table}; delete table bridge {table}; "
        + $"table bridge {table} {{ chain links {{ type filter hook forward priority 0; "
        + string.Concat(rules.Select(rule => $"{rule}; ")) + "}; }");

    /// <summary>Removes all rules of replicas and nodes, so that all packets arrive again.</summary>
    public static async Task HealAsync()
    {
        foreach (var space in Cluster.AllReplicas.Select(Topology.Replica)
            .Concat(Enumerable.Range(1, Topology.Nodes).Select(Topology.Node)))
        {
            await Command.SucceedAsync("nsenter", $"--net={space.Path}", "nft", $"add table inet {Table}; delete table inet {Table}");
        }
    }

    private static Task<string> DropAsync(NetworkNamespace at, string match) => Command.SucceedAsync(
        "nsenter", $"--net={at.Path}", "nft",
        $"add table inet {Table}; add chain inet {Table} in {{ type filter hook input priority 0; }}; add rule inet {Table} in {match} "
        + "drop");
}
