using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.State.Forwarding;

namespace GaleLb.Configuration.Schema;

internal static partial class LoadBalancerSchema
{
    public static class PrivateInterface
    {
        public static readonly ConfigurationSection Section = new("private_interface", "The network of nodes, operators and replicas.");

        public static readonly ConfigurationKey<ushort> NodePort = Section.Key("node_port", ValueKinds.Port, "7070",
            "Port for heartbeats of nodes.");

        public static readonly ConfigurationKey<ushort> ApiPort = Section.Key("api_port", ValueKinds.Port, "5555",
            "Port of the REST API, the dashboard and the metrics.");

        public static readonly ConfigurationKey<ushort> LoadBalancerPort = Section.Key("load_balancer_port", ValueKinds.Port,
            $"{AddressText.ReplicaPort}",
            "Port for connections of other replicas.");

        public static readonly ConfigurationKey<string> InterfaceName = Section.Key("net_interface_private",
            TextKinds.PrivateInterfaceName, null, "Interface to nodes, operators and other replicas.");
    }

    public static class PublicInterface
    {
        public static readonly ConfigurationSection Section = new("public_interface",
            "The network of clients. The keys clients_port, addresses, forwarding and protocols are the older way to define one service. "
            + "They apply only in a file without [[services]]. Use [[services]] in new files.");

        public static readonly ConfigurationKey<ushort> ClientsPort = Section.Key("clients_port", ValueKinds.Port, "8080",
            "Port to which clients connect. Nodes serve on the same port unless they set service_port.",
            change: KeyChange.Api, inDigest: true);

        public static readonly ConfigurationKey<ImmutableArray<string>> InterfaceName = Section.Key("net_interface_public",
            TextKinds.InterfaceNames, null, "Interfaces to clients, such as two uplinks or several VLANs. One can be the private one.");

        public static readonly ConfigurationKey<ImmutableArray<IPAddress>> Addresses = Section.Key("addresses",
            ValueKinds.ListOf(NetworkKinds.Address, "a list of IP addresses such as [\"203.0.113.10\"]"), "[]",
            "Service addresses. Empty: each replica balances connections to its own address on the public interface. Required for "
            + "forwarding \"l3\" and \"l2\".", change: KeyChange.Api);

        public static readonly ConfigurationKey<ForwardingMode> Forwarding = Section.Key("forwarding", LoadBalancerKinds.Forwarding,
            "\"l4\"",
            "Method of forwarding packets to nodes. \"l4\": with new addresses and ports (NAT). \"l3\": encapsulated (IP in IP). \"l2\": "
            + "with a new MAC address, for nodes in the same network segment.", change: KeyChange.Api, inDigest: true);

        public static readonly ConfigurationKey<ImmutableArray<Protocol>> Protocols = Section.Key("protocols",
            ValueKinds.ListOf(LoadBalancerKinds.Protocol, "a list of \"tcp\" and \"udp\"", mayBeEmpty: false), "[\"tcp\"]",
            "Protocols that are balanced on clients_port. The first one gives the service \"default\". A second one gives "
            + "\"default-udp\" or \"default-tcp\".", change: KeyChange.Api, inDigest: true);

        public static readonly ConfigurationKey<AddressFailover> Failover = Section.Key("failover", LoadBalancerKinds.Failover, "\"none\"",
            "Method of moving service addresses away from a failed replica. \"none\": they do not move. \"arp\": one replica has each "
            + "address, and another one takes it over. \"bgp\": every ready replica has all addresses on lo, and a routing daemon "
            + "announces them. Use the same value on all replicas.");

        public static readonly ConfigurationKey<QuorumLoss> WithoutQuorum = Section.Key("without_quorum", LoadBalancerKinds.WithoutQuorum,
            "\"stop\"",
            "Behavior of a replica without a leader. \"stop\": with failover \"arp\", it removes its service addresses, so that two "
            + "replicas never have the same one. After 5 s, it drops new connections of services with the scheduler \"first\", so that "
            + "these never have two writers. \"keep\": it keeps each address until another machine claims it, and goes on using the last "
            + "writer. Use the same value on all replicas.");

        public static readonly ConfigurationKey<bool> RefuseOtherPorts = Section.Key("refuse_other_ports", ValueKinds.Boolean, "true",
            "Whether the service and source addresses that failover \"arp\" or \"bgp\" adds offer only their services and ICMP. With "
            + "false, clients also reach the machine's other ports there, such as SSH. Floating addresses and the machine's own stay "
            + "open.");
    }

    /// <summary>The old format of the file, with both interfaces in one section.</summary>
    public static class Local
    {
        public static readonly ConfigurationSection Section = new("local",
            "The old form of [private_interface] and [public_interface]. It cannot be combined with them. Their other keys have their "
            + "defaults.");

        public static readonly ConfigurationKey<ushort> NodePort = Section.Key("node_port", ValueKinds.Port, "7070",
            "See node_port in [private_interface].");

        public static readonly ConfigurationKey<ushort> ClientsPort = Section.Key("clients_port", ValueKinds.Port, "8080",
            "See clients_port in [public_interface].", change: KeyChange.Api, inDigest: true);

        public static readonly ConfigurationKey<string> NodesInterfaceName = Section.Key("net_interface_nodes",
            TextKinds.PrivateInterfaceName, null, "See net_interface_private in [private_interface].");

        public static readonly ConfigurationKey<ImmutableArray<string>> ClientsInterfaceName = Section.Key("net_interface_clients",
            TextKinds.InterfaceNames, null, "See net_interface_public in [public_interface].");
    }
}
