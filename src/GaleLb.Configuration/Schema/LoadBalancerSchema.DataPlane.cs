using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Forwarding;

namespace GaleLb.Configuration.Schema;

internal static partial class LoadBalancerSchema
{
    public static class DataPlane
    {
        public static readonly ConfigurationSection<ForwardingOptions> Section = new("data_plane",
            "Packet forwarding in the kernel of this replica. Replicas can have different values.");

        public static readonly ConfigurationKey<XdpMode> Mode = Section.Key("xdp_mode",
            ValueKinds.Choice(
                ("auto", XdpMode.Auto), ("native", XdpMode.Native), ("generic", XdpMode.Generic), ("tc", XdpMode.Tc), ("off", XdpMode.Off)),
            "\"auto\"", (o, v) => o with { XdpMode = v },
            "The kernel hook that forwards packets. \"auto\": native XDP between network cards with the drivers that "
            + "docs/reference/network.md lists, and TC on all other interfaces. \"native\" and \"generic\": XDP in the driver, or above "
            + "any driver. Attaching or detaching native XDP resets the link of most cards. \"tc\": TC. \"off\": the replica forwards "
            + "nothing.");

        public static readonly ConfigurationKey<int> EstablishedFlows = Section.Key("established_flows",
            ValueKinds.Integer(1024, 33_554_432), "262144", (o, v) => o with { EstablishedFlows = (uint)v },
            "Maximum number of connections. gale-lb allocates their memory at start. If the table is full, new connections are refused "
            + "and counted. A file with floating addresses, but without the keys services and pools, has a default of 4096.");

        public static readonly ConfigurationKey<int> HalfOpenFlows = Section.Key("half_open_flows", ValueKinds.Integer(1024, 33_554_432),
            "65536", (o, v) => o with { HalfOpenFlows = (uint)v },
            "Maximum number of unfinished handshakes and unanswered UDP flows. In a full table, a new one replaces one or is dropped.");

        public static readonly ConfigurationKey<bool> SourceNat = Section.Key("source_nat", ValueKinds.Choice(("on", true), ("off", false)),
            "\"on\"", (o, v) => o with { SourceNat = v },
            "Whether L4 replaces the client's address with one of this replica, so that responses return through it. With \"off\", nodes "
            + "see the client's address and must route their responses through this replica.");

        public static readonly ConfigurationKey<ImmutableArray<IPAddress>> SourceAddresses = Section.Key("source_addresses",
            NetworkKinds.SourceAddresses, "[]", (o, v) => o with { SourceAddresses = v },
            "Addresses that nodes see as the source of L4 connections. Empty: the address of the private interface. With failover "
            + "\"arp\" or \"bgp\", each replica needs its own unused address, so that open connections continue if it fails. "
            + "Set them in the entries of load_balancer_quorum.addresses instead of here, so that all replicas have the same file.");

        public static readonly ConfigurationKey<bool> AnnounceSourceAddresses = Section.Key("announce_source_addresses",
            ValueKinds.Boolean, "false", (o, v) => o with { AnnounceSourceAddresses = v },
            "For failover \"bgp\": whether this replica also announces the source addresses that it holds outside the subnets of its "
            + "private interface (docs/operations/bgp.md). Set it on all balancers if they are in several racks.");

        public static readonly ConfigurationKey<bool> SharedMachines = Section.Key("shared_machines", ValueKinds.Boolean, "false",
            (o, v) => o with { SharedMachines = v },
            "Whether nodes and containers can be on the machines of balancers (docs/operations/shared-machines.md). Moving addresses "
            + "are then on no interface. It is also in effect if your file or command defines a node at a balancer's address in the "
            + "quorum. Use the same value on all balancers.");

        public static readonly ConfigurationKey<RefusalPolicy> OnNodeFailure = Section.Key("on_node_failure",
            ValueKinds.Choice(("reset", RefusalPolicy.Reset), ("drop", RefusalPolicy.Drop)), "\"reset\"",
            (o, v) => o with { OnNodeFailure = v },
            "Response to packets of a connection that GaleLB has ended, for example because its node has failed. \"reset\": a TCP RST or "
            + "an ICMP error; with L4, both ends are reset also if they only wait. \"drop\": none.");

        public static readonly ConfigurationKey<RefusalPolicy> OnNoNodes = Section.Key("on_no_nodes",
            ValueKinds.Choice(("reset", RefusalPolicy.Reset), ("drop", RefusalPolicy.Drop)), "\"reset\"",
            (o, v) => o with { OnNoNodes = v },
            "Response to new connections while the service has no routable node. \"reset\": a TCP RST or an ICMP error. \"drop\": none.");

        public static readonly ConfigurationKey<TimeSpan?> OnExit = Section.Key("on_exit",
            ValueKinds.DurationOr("1s", "30d", ("detach", TimeSpan.Zero), ("keep", null)), "\"10m\"",
            (o, v) => o with { ForwardAfterStop = v ?? Timeout.InfiniteTimeSpan },
            "Time for which the kernel continues to forward after gale-lb was stopped, so that a restart ends no connection. \"detach\": "
            + "it stops at once. \"keep\": it continues until gale-lb starts again. After a crash, it always continues.");

        public static readonly ConfigurationKey<TimeSpan?> DeadMan = Section.Key("dead_man",
            ValueKinds.DurationOr("1s", "30d", ("off", null)), "\"off\"", (o, v) => o with { DeadMan = v },
            "Time without gale-lb or without a quorum after which the kernel refuses new connections. Established connections continue. "
            + "\"off\": it never refuses them.");

        public static readonly ConfigurationKey<ImmutableArray<ushort>> ProtectedPorts = Section.Key("protected_ports",
            ValueKinds.ListOf(ValueKinds.Port, "a list of ports such as [22, 443]"), "[22]", (o, v) => o with { ProtectedPorts = v },
            "Ports that no service gets at this machine's own addresses.");

        public static readonly ConfigurationKey<string> PinPath = Section.Key("pin_path", TextKinds.DirectoryPath,
            "\"/sys/fs/bpf/gale-lb\"", (o, v) => o with { PinPath = v },
            "Directory in the BPF file system. Each replica pins its programs and maps in a subdirectory.");

        public static readonly ConfigurationKey<bool> ClampMss = Section.Key("clamp_mss", ValueKinds.Boolean, "false",
            (o, v) => o with { ClampMss = v },
            "Whether L4 reduces the TCP segment size (MSS) in SYN packets to the MTU of the interfaces. Without it, hosts learn the size "
            + "from ICMP errors.");

        public static readonly ConfigurationKey<ImmutableArray<IPNetwork>> TunnelSources = Section.Key("tunnel_sources",
            ValueKinds.ListOf(NetworkKinds.Network, "a list of networks such as [\"10.99.0.0/16\"]"), "[]",
            (o, v) => o with { TunnelSources = v },
            "Networks for the outer source addresses of L3 packets, at most one for IPv4 and one for IPv6. Each flow gets its own "
            + "address, so that routers and network cards can distribute the flows. No machine may use these addresses, and no router or "
            + "firewall may reject them. Empty: the address of the private interface.");
    }

    public static class FlowTimeouts
    {
        public static readonly ConfigurationSection<FlowTimeoutOptions> Section = new("data_plane.timeouts",
            "Time without packets after which a connection is removed from the flow table.");

        private static readonly ValueKind<TimeSpan> Duration = ValueKinds.Duration("1s", "7d");

        public static readonly ConfigurationKey<TimeSpan> TcpHalfOpen = Section.Key("tcp_half_open", Duration, "\"30s\"",
            (o, v) => o with { SynSent = v, SynReceived = v }, "For an unfinished handshake.");

        public static readonly ConfigurationKey<TimeSpan> TcpEstablished = Section.Key("tcp_established", Duration, "\"2h4m\"",
            (o, v) => o with { Established = v },
            "For an established connection. The default is the minimum of RFC 5382, so that TCP keepalive works.");

        public static readonly ConfigurationKey<TimeSpan> TcpClosing = Section.Key("tcp_closing", Duration, "\"4m\"",
            (o, v) => o with { Fin = v },
            "Half-closed connections that were silent for this time give way to new ones if the table is full. The default is the "
            + "minimum of RFC 5382.");

        public static readonly ConfigurationKey<TimeSpan> TcpTimeWait = Section.Key("tcp_time_wait", Duration, "\"1m\"",
            (o, v) => o with { TimeWait = v },
            "After both sides have closed the connection. The replica adds an eighth, because a node's TIME_WAIT may end late. If source "
            + "ports run out, new connections can use the port earlier.");

        public static readonly ConfigurationKey<TimeSpan> TcpReset = Section.Key("tcp_reset", Duration, "\"10s\"",
            (o, v) => o with { Closed = v },
                "After a RST. If source ports run out, new connections can use the port after 3 s of silence.");

        public static readonly ConfigurationKey<TimeSpan> Udp = Section.Key("udp", Duration, "\"2m\"", (o, v) => o with { Udp = v },
            "For a UDP flow with a response. The default is the minimum of RFC 4787.");

        public static readonly ConfigurationKey<TimeSpan> UdpOneWay = Section.Key("udp_one_way", Duration, "\"30s\"",
            (o, v) => o with { UdpOneWay = v }, "For a UDP flow without a response.");
    }
}
