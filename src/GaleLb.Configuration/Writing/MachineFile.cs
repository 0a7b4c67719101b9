using System.Collections.Immutable;
using System.Net;
using System.Text;
using GaleLb.Configuration.Options;

namespace GaleLb.Configuration.Writing;

/// <summary>The lb.toml that galectl init and galectl join write.</summary>
/// <param name="Address">The replica's own.</param>
/// <param name="Source">Null for a witness.</param>
/// <param name="Common">The keys of <see cref="CommonKeysOf"/>.</param>
public sealed record MachineFile(
    string PrivateInterface, string PublicInterface, IPEndPoint Address, IPAddress? Source, IReadOnlyDictionary<string, string> Common)
{
    public const string Path = "/etc/gale-lb/lb.toml", KeyPath = "/etc/gale-lb/cluster.key";

    private const string Heading =
        "# The settings of this machine. Services are in the cluster: galectl config export prints them, and galectl apply changes them.";

    /// <summary>The keys that should be the same on all replicas, although each has them in its own file.</summary>
    private static readonly ImmutableArray<string> CommonKeys =
    [
        "private_interface.node_port", "private_interface.api_port", "private_interface.load_balancer_port",
        "public_interface.failover", "public_interface.without_quorum", "public_interface.refuse_other_ports",
        "load_balancer_quorum.failover_time", "load_balancer_quorum.election_timeout", "load_balancer_quorum.heartbeat_interval",
        "load_balancer_quorum.lease_reads", "data_plane.source_nat", "data_plane.announce_source_addresses", "data_plane.shared_machines",
        "data_plane.on_node_failure", "data_plane.on_no_nodes", "security.allowed_nodes",
    ];

    /// <summary>Returns what a new replica takes from a member's file: full names of keys, with their values in TOML.</summary>
    public static Dictionary<string, string> CommonKeysOf(LoadBalancerOptions member) =>
        member.OwnKeys.Where(key => CommonKeys.Contains(key.Path)).ToDictionary(key => key.Path, key => key.Text, StringComparer.Ordinal);

    public string Write()
    {
        string sources = Source is null ? "" : $", source_addresses = {TomlLine.List([$"{Source}"])}";
        List<(string Key, string Value)> keys =
        [
            ("private_interface.net_interface_private", TomlLine.Text(PrivateInterface)),
            ("public_interface.net_interface_public", TomlLine.Text(PublicInterface)),
            ("security.cluster_key", TomlLine.Text(KeyPath)),
            ("load_balancer_quorum.machine_only", "true"),
            ("load_balancer_quorum.addresses", $"[{{ ip = \"{Address.Address}\", port = {Address.Port}{sources} }}]"),
            .. CommonKeys.Where(Common.ContainsKey).Select(key => (key, Common[key])),
        ];
        if (Source is null)
            keys.Add(("load_balancer_quorum.role", "\"witness\""));

        StringBuilder text = new($"{Heading}\n");
        foreach (IGrouping<string, (string Key, string Value)> section in keys.GroupBy(one => one.Key.Split('.')[0]))
        {
            text.Append("\n[").Append(section.Key).Append("]\n");
            foreach ((string key, string value) in section)
                text.Append(key.Split('.')[1]).Append(" = ").Append(value).Append('\n');
        }

        return text.ToString();
    }
}
