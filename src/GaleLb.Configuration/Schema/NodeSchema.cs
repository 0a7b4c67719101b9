using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.State.Nodes;

namespace GaleLb.Configuration.Schema;

/// <summary>All sections and keys of gale-node's file.</summary>
internal static class NodeSchema
{
    public static class LoadBalancer
    {
        public static readonly ConfigurationSection Section = new("load_balancer", "The replicas that receive heartbeats.");

        public static readonly ConfigurationKey<ImmutableArray<LoadBalancerAddress>> Addresses = Section.Key("addresses",
            ValueKinds.ListOf(NetworkKinds.LoadBalancer, "a list such as [{ ip = \"192.168.1.2\", port = 7070 }]", mayBeEmpty: false), null,
            "Addresses of the replicas, each with ip or hostname. port is the replica's node_port (default: 7070). The node connects to "
            + "one replica, and to the next one if that fails. Until a replica has answered on port 8082, the node also tries 7070 for "
            + "addresses with that port, and warns.");
    }

    public static class Node
    {
        public static readonly ConfigurationSection<NodeIdentityOptions> Section = new("node", "Name, address and services of this node.");

        public static readonly ConfigurationKey<string?> Name = Section.Key("name", TextKinds.Optional(TextKinds.NodeName),
            "the machine's host name", (o, v) => o with { Name = v }, "Name of this node, unique in the cluster.");

        public static readonly ConfigurationKey<IPAddress?> Ip = Section.Key("ip", NetworkKinds.OptionalAddress, "the system's choice",
            (o, v) => o with { Ip = v }, "Address of this node. Heartbeats come from it, and traffic goes to it.");

        public static readonly ConfigurationKey<(IPAddress? Address, bool IsAutomatic)> SecondIp = Section.Key("second_ip",
            NetworkKinds.SecondAddress, "\"auto\"", (o, v) => o with { SecondIp = v.Address, FindsSecondIp = v.IsAutomatic },
            "Address of this node in the other IP version, for such clients of services with forwarding \"l4\". \"auto\" takes one from "
            + "the interface of ip while such a service has an address of that version (docs/operations/forwarding.md).");

        public static readonly ConfigurationKey<ushort> ServicePort = Section.Key("service_port", ValueKinds.Port,
            "the service's target port", (o, v) => o with { ServicePort = v },
            "Port on which this node serves. It applies to services without target_port.");

        public static readonly ConfigurationKey<int> Weight = Section.Key("weight", ValueKinds.Integer(0, 1000), "100",
            (o, v) => o with { Weight = v },
            "Weight of this node relative to the others. 0: no new connections. `galectl` can override it.");

        public static readonly ConfigurationKey<int> MaxConnections = Section.Key("max_connections",
            ValueKinds.Integer(1, (int)NodeDescription.ConnectionsMax), "no limit", (o, v) => o with { MaxConnections = v },
            "Connections that each replica opens to this node at most, with forwarding \"l4\" (docs/operations/nodes.md).");

        public static readonly ConfigurationKey<ImmutableArray<string>> Services = Section.Key("services",
            ValueKinds.ListOf(TextKinds.ServiceName, "a list of service names such as [\"web\"]"), "[]", (o, v) => o with { Services = v },
            "Names of the services that this node serves. Empty: all services.");
    }

    public static class HealthCheck
    {
        public static readonly ConfigurationSection<HealthCheckOptions> Section = new("health_check",
            "Health check of the local service, with one of tcp, http, exec, unit and process. While it fails, the node gets no new "
            + "connections.");

        public static readonly ConfigurationKey<TcpCheckTarget?> Tcp = Section.Key("tcp", CheckKinds.Tcp, "service_port, when known",
            (o, v) => o with { Tcp = v }, "Port, or address and port, to which a TCP connection must succeed.");

        public static readonly ConfigurationKey<Uri?> Http = Section.Key("http", CheckKinds.Http, "none", (o, v) => o with { Http = v },
            "URL that must answer a GET request with a status from 200 to 399.");

        public static readonly ConfigurationKey<ImmutableArray<string>> Exec = Section.Key("exec", CheckKinds.Exec, "none",
            (o, v) => o with { Exec = v }, "Program that must exit with code 0.");

        public static readonly ConfigurationKey<string> Unit = Section.Key("unit", TextKinds.UnitName, "none",
            (o, v) => o with { Unit = v }, "Unit of systemd that must be active.");

        public static readonly ConfigurationKey<string> Process = Section.Key("process", TextKinds.ProcessName, "none",
            (o, v) => o with { Process = v }, "Name of a process that must exist.");

        public static readonly ConfigurationKey<TimeSpan> Interval = Section.Key("interval", ValueKinds.Duration("100ms", "1h"), "\"2s\"",
            (o, v) => o with { Interval = v }, "Interval between checks.");

        public static readonly ConfigurationKey<TimeSpan> Timeout = Section.Key("timeout", ValueKinds.Duration("10ms", "1h"), "\"1s\"",
            (o, v) => o with { Timeout = v }, "Time after which a check without a result has failed. It can be longer than interval.");

        public static readonly ConfigurationKey<int> Fall = Section.Key("fall", ValueKinds.Integer(1, 100), "1",
            (o, v) => o with { Fall = v },
            "Number of failed checks in a row after which the node reports a failure. The second check can follow early "
            + "(docs/reference/checks.md). The first check after a start always counts.");
    }

    public static class Load
    {
        public static readonly ConfigurationSection<NodeLoadOptions> Section = new("load",
            "Load of this node, for services with scheduler = \"least_load\" (docs/operations/scheduling.md). Use http or exec. Without "
            + "them, the load is the number of established TCP connections.");

        public static readonly ConfigurationKey<Uri?> Http = Section.Key("http", CheckKinds.Http, "none", (o, v) => o with { Http = v },
            "URL that returns the load: a whole number on the first line.");

        public static readonly ConfigurationKey<ImmutableArray<string>> Exec = Section.Key("exec", CheckKinds.Exec, "none",
            (o, v) => o with { Exec = v }, "Program that prints the load in the same form and exits with code 0.");
    }

    public static class Forwarding
    {
        public static readonly ConfigurationSection<NodeForwardingOptions> Section = new("forwarding",
            "Forwarding with direct server return, for l2 and l3 services.");

        public static readonly ConfigurationKey<NodeForwardingMode> Mode = Section.Key("mode",
            ValueKinds.Choice(("none", NodeForwardingMode.None), ("l2", NodeForwardingMode.L2), ("l3", NodeForwardingMode.L3)), "\"none\"",
            (o, v) => o with { Mode = v },
            "Setup of this node for direct responses to clients. gale-node removes it when it stops. \"none\": no setup, which is enough "
            + "for l4 services. \"l2\": the addresses of l2 services. \"l3\": the addresses of l2 and l3 services, and decapsulation.");

        public static readonly ConfigurationKey<ImmutableArray<IPAddress>> Addresses = Section.Key("addresses",
            ValueKinds.ListOf(NetworkKinds.Address, "a list of IP addresses such as [\"203.0.113.10\"]"), "[]",
            (o, v) => o with { Addresses = v }, "Service addresses that this node gets. Empty: those that the replicas report.");

        public static readonly ConfigurationKey<string> Device = Section.Key("device", TextKinds.InterfaceName, "\"lo\"",
            (o, v) => o with { Device = v }, "Interface that gets the service addresses.");

        public static readonly ConfigurationKey<NodeDecapsulation> Decapsulation = Section.Key("decapsulation",
            ValueKinds.Choice(
                ("auto", NodeDecapsulation.Auto), ("kernel", NodeDecapsulation.Kernel), ("xdp", NodeDecapsulation.Xdp),
                ("tc", NodeDecapsulation.Tc)),
            "\"auto\"", (o, v) => o with { Decapsulation = v },
            "Method of decapsulating packets of l3 services. \"kernel\": tunnel devices that you have set up. \"xdp\" and \"tc\": a "
            + "program of gale-node on the interfaces towards the replicas. \"tc\" needs Linux 6.6. \"auto\": tunnel devices if they "
            + "exist, otherwise TC, or generic XDP before Linux 6.6. \"xdp\" prefers native XDP, which resets the link of most cards at "
            + "each start and stop.");
    }

    public static class Security
    {
        public static readonly ConfigurationSection<NodeSecurityOptions> Section = new("security", "Credentials of this node.");

        public static readonly ConfigurationKey<string?> Ca = Section.Key("ca", TextKinds.OptionalFilePath, "none",
            (o, v) => o with { CaFile = v },
            "File with the certificates of the authority (PEM). Together with certificate and key, it turns on mutual TLS to the "
            + "replicas. gale-node reads all three files again when they change.");

        public static readonly ConfigurationKey<string?> Certificate = Section.Key("certificate", TextKinds.OptionalFilePath, "none",
            (o, v) => o with { CertificateFile = v }, "File with the certificate of this node (PEM).");

        public static readonly ConfigurationKey<string?> PrivateKey = Section.Key("key", TextKinds.OptionalFilePath, "none",
            (o, v) => o with { KeyFile = v }, "File with the private key of the certificate (PEM).");

        public static readonly ConfigurationKey<string?> NodeTokenFile = Section.Key("node_token_file", TextKinds.OptionalFilePath, "none",
            (o, v) => o with { NodeTokenFile = v },
            "File with the bearer token that the replicas expect. One from `galectl tokens create` also turns on TLS.");

        public static readonly ConfigurationKey<string> SecretsDirectory = Section.Key("secrets_directory", TextKinds.DirectoryPath,
            "\"/etc/gale-node/secrets\"", (o, v) => o with { SecretsDirectory = v },
            "Directory with the passwords and certificates of health checks (docs/operations/checks.md). Checks read no other files.");
    }

    public static IReadOnlyList<ConfigurationSection> Sections =>
        [LoadBalancer.Section, Node.Section, HealthCheck.Section, Load.Section, Forwarding.Section, Security.Section];
}
