using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Nodes;

namespace GaleLb.Configuration.Schema;

internal static partial class LoadBalancerSchema
{
    public static class Nodes
    {
        public static readonly ConfigurationSection Section = new("nodes",
            "Nodes that do not run gale-node (docs/operations/nodes.md). The replicas check their services. The first start of a cluster "
            + "copies "
            + "them into its log. After that, `galectl apply`, a reload and `galectl node` change them.")
        { Repeated = true, Change = KeyChange.Api, InDigest = true };

        public static readonly ConfigurationKey<string> Name = Section.Key("name", TextKinds.NodeName, null,
            "Name of the node, unique in the cluster. With dns or file, the names of the nodes begin with it.");

        public static readonly ConfigurationKey<IPAddress> Ip = Section.Key("ip", NetworkKinds.Address, "needed without dns and file",
            "Address of the node. It must be in allowed_nodes of [security]. Nodes with different ports can share an address.");

        public static readonly ConfigurationKey<string> Dns = Section.Key("dns", NetworkKinds.DnsName, "none",
            "Complete name in DNS with the addresses of several nodes, instead of ip (docs/operations/discovery.md). Its A and AAAA "
            + "records count, or its SRV records if it begins with '_'.");

        public static readonly ConfigurationKey<ImmutableArray<IPEndPoint>> NameServers = Section.Key("name_servers",
            ValueKinds.ListOf(
                NetworkKinds.NameServer, "a list of name servers such as [\"10.0.0.53\", \"127.0.0.1:8600\"]", mayBeEmpty: false),
            "those in /etc/resolv.conf",
            "Servers to ask for dns, in this order. The next one is asked if one fails. No others are asked.");

        public static readonly ConfigurationKey<SourceFamily> Family = Section.Key("family",
            ValueKinds.Choice(("both", SourceFamily.Both), ("ipv4", SourceFamily.IPv4), ("ipv6", SourceFamily.IPv6)), "\"both\"",
            "Addresses of dns that become nodes.");

        public static readonly ConfigurationKey<TimeSpan> Hold = Section.Key("hold", ValueKinds.Duration("0s", "24h"), "\"0s\"",
            "Time for which an address of dns still gets connections after it has left the answers. For name servers that give only some "
            + "of the addresses in each answer.");

        public static readonly ConfigurationKey<string> File = Section.Key("file", TextKinds.FilePath, "none",
            "File with the addresses of several nodes, instead of ip. Each replica needs it.");

        public static readonly ConfigurationKey<ushort> Port = Section.Key("port", ValueKinds.Port, "the service's target port",
            "Port on which the node serves. It applies to services without target_port.");

        public static readonly ConfigurationKey<int> Weight = Section.Key("weight", ValueKinds.Integer(0, 1000), "100",
            "Weight of the node relative to the others. 0: no new connections.");

        public static readonly ConfigurationKey<int> MaxConnections = Section.Key("max_connections",
            ValueKinds.Integer(1, (int)NodeDescription.ConnectionsMax), "no limit",
            "Connections that each replica opens to the node at most, with forwarding \"l4\" (docs/operations/nodes.md).");

        public static readonly ConfigurationKey<ImmutableArray<string>> Services = Section.Key("services",
            ValueKinds.ListOf(TextKinds.ServiceName, "a list of service names such as [\"web\"]"), "[]",
            "Names of the services that the node serves. Empty: all services.");

        public static readonly ConfigurationKey<ImmutableArray<string>> OtherServices = Section.Key("other_services",
            ValueKinds.ListOf(TextKinds.ServiceName, "a list of service names such as [\"web\"]"), "[]",
            "Further entries of services that this file need not define: services of commands or groups, or removed ones.");
    }
}
