using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Schema;

internal static partial class LoadBalancerSchema
{
    public static class Services
    {
        public static readonly ConfigurationSection<ServiceDefinition> Section = new("services",
            "The services. They replace the service of [public_interface]. The first start of a cluster copies them into its log. After "
            + "that, `galectl apply`, a reload and `galectl services` change them.")
        { Repeated = true, Change = KeyChange.Api, InDigest = true };

        public static readonly ConfigurationKey<string> Name = Section.Key("name", TextKinds.ServiceName, null,
            "Name of the service. Each service needs its own.");

        public static readonly ConfigurationKey<ImmutableArray<IPAddress>> Addresses = Section.Key("addresses",
            ValueKinds.ListOf(NetworkKinds.Address, "a list of IP addresses such as [\"203.0.113.10\"]"), "[]",
            "Addresses to which clients connect. Empty: each replica's own address on the public interface. Required for forwarding "
            + "\"l3\" and \"l2\".", inDigest: false);

        public static readonly ConfigurationKey<ServicePorts> Port = Section.Key("port", ValueKinds.Ports, null,
            "Port or range of ports to which clients connect. Services with the same address and protocol cannot share a port.");

        public static readonly ConfigurationKey<Protocol> Protocol = Section.Key("protocol", LoadBalancerKinds.Protocol, "\"tcp\"",
            (o, v) => o with { Protocol = v }, "Protocol of the service.");

        public static readonly ConfigurationKey<ForwardingMode> Forwarding = Section.Key("forwarding", LoadBalancerKinds.Forwarding,
            "\"l4\"", (o, v) => o with { Forwarding = v }, "See forwarding in [public_interface].");

        public static readonly ConfigurationKey<Scheduler> Scheduler = Section.Key("scheduler", ValueKinds.Choice(Schedulers.Choices),
            "\"maglev\"", (o, v) => o with { Scheduler = v },
            "Distribution of new connections among nodes. \"maglev\": by weight. \"least_load\": by weight, with fewer connections "
            + "for busy nodes. \"least_connections\": to the node with the fewest, for forwarding \"l4\". \"first\": all to the first "
            + "node of the list that can take them (docs/operations/scheduling.md).");

        public static readonly ConfigurationKey<ImmutableArray<ListedNode>> Nodes = Section.Key("nodes",
            ValueKinds.ListOf(ListedNodeKind.Kind, "a list of nodes such as [\"db-1\", { name = \"db-2\", weight = 50 }, \"web-*\"]"), "[]",
            (o, v) => o with { Nodes = new NodeList(v) },
            $"Nodes of the service in order, at most {NodeList.ItemsMax}. A weight replaces that of the node in this service. A '*' at the "
            + "end of a name stands for any text. Empty: all nodes that are for the service. [\"(none)\"]: no node "
            + "(docs/operations/scheduling.md).");

        public static readonly ConfigurationKey<bool> Failback = Section.Key("failback", ValueKinds.Boolean, "true",
            (o, v) => o with { Failback = v },
            "For the scheduler \"first\": whether a node that returns takes over from a later one of the list. With false, a node stays "
            + "until it fails.");

        public static readonly ConfigurationKey<HashPolicy> Hash = Section.Key("hash",
            ValueKinds.Choice(("five_tuple", HashPolicy.FiveTuple), ("source", HashPolicy.Source)), "\"five_tuple\"",
            (o, v) => o with { Hash = v },
            "Input of the hash that selects the node of a connection. \"five_tuple\": addresses, ports and protocol, so that "
            + "connections of one client reach different nodes. \"source\": only the client's address, so that a client stays with its "
            + "node. Use \"source\" for QUIC and HTTP/3, where a client can change its port.");

        public static readonly ConfigurationKey<ushort> TargetPort = Section.Key("target_port", ValueKinds.Port, "port",
            "Port on which nodes serve. It takes precedence over the nodes' service_port. For a range of ports, this is the first port "
            + "on the nodes. Without it, a range has the same ports on the nodes.");

        public static readonly ConfigurationKey<bool> TargetPortSet = Section.Key("target_port_set", ValueKinds.Boolean, "true",
            "With false, target_port is only for nodes without a port of their own.", inDigest: false);

        public static readonly ConfigurationKey<bool> ProxyProtocol = Section.Key("proxy_protocol", ValueKinds.Boolean, "false",
            (o, v) => o with { ProxyProtocol = v },
            "Sends each node a PROXY protocol header (version 2) with the client's address before the data of a connection. For TCP with "
            + "forwarding \"l4\". The servers on the nodes must expect it (docs/operations/client-addresses.md).");

        public static readonly ConfigurationKey<ImmutableArray<ClientPrefix>> Allow = Section.Key("allow",
            ValueKinds.ListOf(NetworkKinds.Clients, "a list of networks such as [\"198.51.100.0/24\"]"), "[]",
            (o, v) => o with { Allow = v },
            $"Networks whose clients may use the service, at most {ServiceDefinition.AllowMax}. Empty: everyone may. Packets of others "
            + "are dropped "
            + "and counted, also those of open connections after a change (docs/operations/security.md).");

        public static readonly ConfigurationKey<ImmutableArray<string>> BackupNodes = Section.Key("backup_nodes",
            ValueKinds.ListOf(TextKinds.BackupNode, "a list of names of nodes such as [\"maintenance\", \"dr-*\"]"), "[]",
            (o, v) => o with { BackupNodes = v },
            "Nodes that get connections only while fewer than min_nodes others can. A '*' at the end of a name stands for any text "
            + "(docs/operations/nodes.md).");

        public static readonly ConfigurationKey<int> MinNodes = Section.Key("min_nodes",
            ValueKinds.Integer(1, ServiceDefinition.MinNodesMax), "1", (o, v) => o with { MinNodes = (ushort)v },
            "Number of other nodes below which backup_nodes get connections too.");

        public static readonly ConfigurationKey<BackupUse> BackupUse = Section.Key("backup_use",
            ValueKinds.Choice(("all", State.Services.BackupUse.All), ("first", State.Services.BackupUse.First)), "\"all\"",
            (o, v) => o with { BackupUse = v },
            "Backup nodes that get connections when they are needed. \"first\": only the first one of backup_nodes that can take them.");

        public static readonly ConfigurationKey<TimeSpan> SlowStart = Section.Key("slow_start", ValueKinds.Duration("1s", "1h"), "none",
            (o, v) => o with { SlowStartMs = Ms(v) },
            "Time over which a node that begins to get connections reaches its weight (docs/operations/nodes.md).");

        public static readonly ConfigurationKey<TimeSpan?> FlowGrace = Section.Key("flow_grace",
            ValueKinds.DurationOr("0s", "365d", ("forever", TimeSpan.MaxValue)), "that of [node_health]",
            (o, v) => o with { FlowGraceMs = v is null ? null : v == TimeSpan.MaxValue ? ServiceDefinition.Forever : Ms(v.Value) },
            "Time after which connections end when their node fails the check of this service, also if it serves others. Without it, TCP "
            + "connections end only if the whole node is down (docs/operations/scheduling.md).");

        public static readonly ConfigurationKey<TimeSpan> IdleTimeout = Section.Key("idle_timeout", ValueKinds.Duration("1s", "7d"),
            "that of [data_plane.timeouts]", (o, v) => o with { IdleTimeoutMs = Ms(v) },
            "Time without a packet after which replicas forget an established TCP connection or a UDP flow of this service.");
    }

    public static class Limits
    {
        public static readonly ConfigurationSection<ClientLimits> Section = new("services.client_limits",
            "Limits for each client of the service before it, usually written as `client_limits = { connections = 1000 }`. They are for "
            + "TCP with forwarding \"l4\", and each replica counts for itself. A client is an IPv4 address, or an IPv6 network of 64 bits.")
        { Change = KeyChange.Api, InDigest = true };

        public static readonly ConfigurationKey<int> Connections = Section.Key("connections", ValueKinds.Integer(1, ClientLimits.LimitMax),
            "no limit", (o, v) => o with { Connections = (uint)v }, "Open connections of one client. Further ones are reset.");

        public static readonly ConfigurationKey<int> PerSecond = Section.Key("per_second", ValueKinds.Integer(1, ClientLimits.LimitMax),
            "no limit", (o, v) => o with { PerSecond = (uint)v },
            "New connections of one client in a second. Further SYNs are dropped, so that the client repeats them.");

        public static readonly ConfigurationKey<ImmutableArray<ClientPrefix>> Except = Section.Key("except",
            ValueKinds.ListOf(NetworkKinds.Clients, "a list of networks such as [\"10.0.0.0/8\"]"), "[]", (o, v) => o with { Except = v },
            $"Networks whose clients have no limits, at most {ClientLimits.ExceptMax}.");
    }
}
