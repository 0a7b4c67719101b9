// Generated from the tables in src/GaleLb.State/Keys; a test compares. To write it again:
// GALELB_WRITE_DOCS=1 ./build.sh test Configuration
using System.Text.Json.Serialization;

namespace GaleLb.Api;

public sealed partial record ServiceRequest
{
    /// <summary>Name of the service. Each service needs its own.</summary>
    [KeyField("name"), JsonPropertyOrder(-12)]
    public string? Name { get; set; }

    /// <summary>
    /// Addresses to which clients connect. Empty: each replica's own address on the public interface. Required for forwarding "l3" and
    /// "l2". Default: [].
    /// </summary>
    [KeyField("addresses"), JsonPropertyOrder(-11)]
    public IReadOnlyList<string>? Addresses { get; set; }

    /// <summary>Protocol of the service. One of tcp, udp. Default: "tcp".</summary>
    [KeyField("protocol"), JsonPropertyOrder(-8)]
    public string? Protocol { get; set; }

    /// <summary>
    /// Path of packets to nodes. "l4": by NAT. "l3": in a tunnel. "l2": by their MAC addresses. With "l3" and "l2", nodes answer clients
    /// directly. One of l4, l3, l2. Default: "l4".
    /// </summary>
    [KeyField("forwarding"), JsonPropertyOrder(-7)]
    public string? Forwarding { get; set; }

    /// <summary>
    /// Distribution of new connections among nodes. "maglev": by weight. "least_load": by weight, with fewer connections for busy nodes.
    /// "first": all to the first node of the list that can take them. "least_connections": to the node with the fewest, for forwarding
    /// "l4". "round_robin": in turns, by weight (docs/operations/scheduling.md). One of maglev, least_load, first, least_connections,
    /// round_robin. Default: "maglev".
    /// </summary>
    [KeyField("scheduler"), JsonPropertyOrder(-3)]
    public string? Scheduler { get; set; }

    /// <summary>
    /// Input of the hash that selects the node of a connection. "five_tuple": addresses, ports and protocol, so that connections of one
    /// client reach different nodes. "source": only the client's address, so that a client stays with its node. Use "source" for QUIC and
    /// HTTP/3, where a client can change its port. One of five_tuple, source. Default: "five_tuple".
    /// </summary>
    [KeyField("hash"), JsonPropertyOrder(-6)]
    public string? Hash { get; set; }

    /// <summary>
    /// Port on which nodes serve. It takes precedence over the nodes' service_port. For a range of ports, this is the first port on the
    /// nodes. All ports of a list lead to it. Without it, a range or list has the same ports on the nodes. From 1 to 65535. Default: the
    /// service's own port.
    /// </summary>
    [KeyField("target_port"), JsonPropertyOrder(-5)]
    public int? TargetPort { get; set; }

    /// <summary>
    /// Sends each node a PROXY protocol header (version 2) with the client's address before the data of a connection. For TCP with
    /// forwarding "l4". The servers on the nodes must expect it (docs/operations/client-addresses.md). Default: false.
    /// </summary>
    [KeyField("proxy_protocol"), JsonPropertyOrder(-2)]
    public bool? ProxyProtocol { get; set; }

    /// <summary>
    /// Networks whose clients may use the service, at most 128. Empty: everyone may. Packets of others are dropped and counted, also those
    /// of open connections after a change (docs/operations/security.md). Default: [].
    /// </summary>
    [KeyField("allow")]
    public IReadOnlyList<string>? Allow { get; set; }

    /// <summary>
    /// Nodes that get connections only while fewer than min_nodes others can. A '*' at the end of a name stands for any text
    /// (docs/operations/nodes.md). Default: [].
    /// </summary>
    [KeyField("backup_nodes")]
    public IReadOnlyList<string>? BackupNodes { get; set; }

    /// <summary>Number of other nodes below which backup_nodes get connections too. From 1 to 1000. Default: 1.</summary>
    [KeyField("min_nodes")]
    public int? MinNodes { get; set; }

    /// <summary>
    /// Time over which a node that begins to get connections reaches its weight (docs/operations/nodes.md). A duration such as "30s".
    /// Default: none, which "0s" restores.
    /// </summary>
    [KeyField("slow_start")]
    public string? SlowStart { get; set; }

    /// <summary>How the service is checked on nodes (docs/operations/checks.md). Default: a connection to its port.</summary>
    [KeyField("check"), JsonPropertyOrder(-1)]
    public CheckFields? Check { get; set; }

    /// <summary>
    /// Nodes of the service in order, at most 1024. A weight replaces that of the node in this service. A '*' at the end of a name stands
    /// for any text. ["*"]: all nodes that offer the service. ["(none)"]: no node. Empty: like "*", but the service takes no servers from
    /// another one, and no registered nodes while it has only static ones (docs/operations/scheduling.md). Default: [].
    /// </summary>
    [KeyField("nodes")]
    public IReadOnlyList<ListedNodeFields>? Nodes { get; set; }

    /// <summary>
    /// For the scheduler "first": whether a node that returns takes over from a later one of the list. Otherwise, a node stays until it
    /// fails. Default: false.
    /// </summary>
    [KeyField("failback")]
    public bool? Failback { get; set; }

    /// <summary>
    /// Backup nodes that get connections when they are needed. "first": only the first one of backup_nodes that can take them. One of all,
    /// first. Default: "all".
    /// </summary>
    [KeyField("backup_use")]
    public string? BackupUse { get; set; }

    /// <summary>
    /// Time after which connections end when their node fails the check of this service, also if it serves others. Without it, TCP
    /// connections end only if the whole node is down (docs/operations/scheduling.md). A duration such as "30s", or "forever". Default:
    /// that of [node_health], which "default" restores.
    /// </summary>
    [KeyField("flow_grace")]
    public string? FlowGrace { get; set; }

    /// <summary>
    /// Time without a packet after which replicas end an established TCP connection or a UDP flow of this service. A duration such as
    /// "30s". Default: that of [data_plane.timeouts], which "default" restores.
    /// </summary>
    [KeyField("idle_timeout")]
    public string? IdleTimeout { get; set; }

    /// <summary>What one client may use of the service, on each replica. Default: no limits.</summary>
    [KeyField("client_limits")]
    public ClientLimitsFields? ClientLimits { get; set; }

    /// <summary>
    /// For failover "bgp": time without a healthy node after which replicas withdraw an address of the service, so that another site takes
    /// over (docs/operations/bgp.md). A duration such as "30s". Default: never, which "default" restores.
    /// </summary>
    [KeyField("withdraw_after"), JsonPropertyOrder(22), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? WithdrawAfter { get; set; }

    /// <summary>
    /// With withdraw_after: time for which a withdrawn address must have a healthy node before replicas announce it. A duration such as
    /// "30s". Default: "30s".
    /// </summary>
    [KeyField("announce_after"), JsonPropertyOrder(23), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? AnnounceAfter { get; set; }

    /// <summary>Writes a record of each connection (docs/operations/connection-log.md). Default: false.</summary>
    [KeyField("log_connections"), JsonPropertyOrder(24), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? LogConnections { get; set; }

    /// <summary>
    /// Whether replicas send the nodes SYNs beside the checks. Without them, only checks and heartbeats find a dead node, and no address
    /// leaves a replica that cannot reach the nodes. Default: true.
    /// </summary>
    [KeyField("probes"), JsonPropertyOrder(25), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? Probes { get; set; }

    /// <summary>
    /// A client stays with its node until it has had no connection for this time (docs/operations/scheduling.md). A duration such as "30s".
    /// Default: none, which "0s" restores.
    /// </summary>
    [KeyField("persistence"), JsonPropertyOrder(26), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Persistence { get; set; }

    /// <summary>With persistence: IPv4 clients in a network with this prefix length share their node. From 0 to 32. Default: 32.</summary>
    [KeyField("persistence_prefix"), JsonPropertyOrder(27), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? PersistencePrefix { get; set; }

    /// <summary>
    /// With persistence: IPv6 clients in a network with this prefix length share their node. From 1 to 128. Default: 128.
    /// </summary>
    [KeyField("persistence_prefix6"), JsonPropertyOrder(28), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? PersistencePrefix6 { get; set; }

    /// <summary>
    /// Whether each UDP datagram gets a node by itself, as for syslog. Answers return with every forwarding. Default: false.
    /// </summary>
    [KeyField("per_datagram"), JsonPropertyOrder(29), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? PerDatagram { get; set; }

    /// <summary>
    /// With persistence: whether remembered clients keep using their node while it is drained or has the weight 0. Default: false.
    /// </summary>
    [KeyField("persistence_during_drain"), JsonPropertyOrder(30), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? PersistenceDuringDrain { get; set; }

    /// <summary>
    /// With persistence: whether a client has one node for all services that have this key and the same addresses. Default: false.
    /// </summary>
    [KeyField("persistence_shared"), JsonPropertyOrder(31), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? PersistenceShared { get; set; }

    /// <summary>
    /// For TCP with forwarding "l4": whether replicas answer a flood of SYNs with SYN cookies (docs/operations/sizing.md). Default: on,
    /// unless the service has allow.
    /// </summary>
    [KeyField("syn_cookies"), JsonPropertyOrder(32), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? SynCookies { get; set; }

    /// <summary>
    /// For a range of ports or UDP without check: whether the service keeps a node that fails its own check, or those of all its other
    /// services, as long as the machine or its gale-node answers (docs/operations/checks.md). Default: false.
    /// </summary>
    [KeyField("independent"), JsonPropertyOrder(33), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? Independent { get; set; }

    /// <summary>
    /// Treatment of clients when all nodes fail the check. "keep": they go to the nodes that still accept connections. Do not use that with
    /// an HTTP check that asks for a role, such as that of Patroni (docs/operations/checks.md). One of refuse, keep. Default: "refuse".
    /// </summary>
    [KeyField("if_all_fail"), JsonPropertyOrder(34), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? IfAllFail { get; set; }

    /// <summary>A text for people, or for the program that manages the service. It has no effect on traffic. Default: none.</summary>
    [KeyField("note"), JsonPropertyOrder(35), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Note { get; set; }
}

public sealed partial record CheckFields
{
    /// <summary>
    /// Kind of check. "tcp" connects, "tls" also shakes hands, and "udp" sends a datagram; all three can have a dialogue. "http" and
    /// "https" send a request, "dns" a query, and "mysql" and "postgresql" log in. "grpc" asks the health service of gRPC. One of tcp,
    /// http, https, tls, udp, dns, mysql, postgresql, grpc. Default: "tcp".
    /// </summary>
    [KeyField("type")]
    public string? Type { get; set; }

    /// <summary>
    /// Port on the nodes. Required if the service has a range of ports, and for other types than udp and dns if it uses UDP. From 1 to
    /// 65535. Default: the service's port on the node.
    /// </summary>
    [KeyField("port")]
    public int? Port { get; set; }

    /// <summary>Path of the request, for http and https. Default: "/".</summary>
    [KeyField("path")]
    public string? Path { get; set; }

    /// <summary>
    /// Host name in the request and in the certificate. The connection goes to the node's address in any case. Default: the node's address.
    /// </summary>
    [KeyField("host")]
    public string? Host { get; set; }

    /// <summary>Whether the certificate must be valid, for checks with TLS. Default: true.</summary>
    [KeyField("verify")]
    public bool? Verify { get; set; }

    /// <summary>Expected status, or a range such as "200-299", for http and https. Default: "200-399".</summary>
    [KeyField("status")]
    public string? Status { get; set; }

    /// <summary>
    /// Status by which a node asks for a drain, for http and https: it gets no new connections and keeps the open ones. From 100 to 599.
    /// Default: none.
    /// </summary>
    [KeyField("drain_status")]
    public int? DrainStatus { get; set; }

    /// <summary>Text to send, for tcp, tls and udp. Default: none.</summary>
    [KeyField("send")]
    public string? Send { get; set; }

    /// <summary>
    /// Text that the answer must contain; for http and https, its body. For mysql and postgresql, a value in the result of query. Default:
    /// none.
    /// </summary>
    [KeyField("expect")]
    public string? Expect { get; set; }

    /// <summary>
    /// Interval between two checks of a node by one replica. A result that contradicts the node's state is checked again sooner
    /// (docs/reference/checks.md). A duration such as "30s". Default: "2s".
    /// </summary>
    [KeyField("interval")]
    public string? Interval { get; set; }

    /// <summary>
    /// Time after which a check without a result has failed. It can be longer than interval. A duration such as "30s". Default: "1s".
    /// </summary>
    [KeyField("timeout")]
    public string? Timeout { get; set; }

    /// <summary>Number of passed checks in a row after which a node gets connections. From 1 to 100. Default: 2.</summary>
    [KeyField("rise")]
    public int? Rise { get; set; }

    /// <summary>Number of failed checks in a row after which a node gets no connections. From 1 to 100. Default: 3.</summary>
    [KeyField("fall")]
    public int? Fall { get; set; }

    /// <summary>
    /// Dialogue in place of send and expect, for tcp, tls and udp. Each step has one of send, expect, send_hex and expect_hex. Default: [].
    /// </summary>
    [KeyField("steps"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<CheckStepFields>? Steps { get; set; }

    /// <summary>Method of the request, for http and https. Default: "GET".</summary>
    [KeyField("method"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Method { get; set; }

    /// <summary>Further headers of the request, for http and https. Default: none.</summary>
    [KeyField("headers"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyDictionary<string, string>? Headers { get; set; }

    /// <summary>Name to look up, which dns requires. For mysql and postgresql, a statement that must succeed. Default: none.</summary>
    [KeyField("query"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Query { get; set; }

    /// <summary>
    /// Type of the record that the answer must have, for dns. One of A, AAAA, CNAME, MX, NS, PTR, SOA, SRV, TXT. Default: "A".
    /// </summary>
    [KeyField("query_type"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? QueryType { get; set; }

    /// <summary>
    /// User to log in as, which mysql and postgresql require. For http and https, the user of basic authentication. Default: none.
    /// </summary>
    [KeyField("user"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? User { get; set; }

    /// <summary>
    /// File with the password of user. It also replaces `{password}` in texts to send and in headers. The name of a file in
    /// secrets_directory. Default: none.
    /// </summary>
    [KeyField("password_file"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? PasswordFile { get; set; }

    /// <summary>
    /// File with the authorities to trust (PEM), for checks with TLS. The name of a file in secrets_directory. Default: the authorities of
    /// the machine.
    /// </summary>
    [KeyField("ca_file"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? CaFile { get; set; }

    /// <summary>
    /// File with a client certificate and its intermediate ones (PEM), for checks with TLS. The name of a file in secrets_directory.
    /// Default: none.
    /// </summary>
    [KeyField("cert_file"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? CertFile { get; set; }

    /// <summary>File with the private key of cert_file (PEM). The name of a file in secrets_directory. Default: none.</summary>
    [KeyField("key_file"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? KeyFile { get; set; }

    /// <summary>
    /// TCP port whose handshake keeps a healthy static node while port refuses connections, for tcp and http. Never use it for a check that
    /// finds a primary (docs/reference/checks.md). From 1 to 65535. Default: none.
    /// </summary>
    [KeyField("fallback_port"), JsonPropertyOrder(24), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? FallbackPort { get; set; }

    /// <summary>
    /// Time for which a healthy static node stays while port refuses connections, in place of fallback_port. A duration such as "30s".
    /// Default: none.
    /// </summary>
    [KeyField("refusal_grace"), JsonPropertyOrder(25), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? RefusalGrace { get; set; }

    /// <summary>Whether nodes can pass although port has never answered. Needs fallback_port or refusal_grace. Default: false.</summary>
    [KeyField("port_optional"), JsonPropertyOrder(26), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? PortOptional { get; set; }

    /// <summary>Database to connect to, for postgresql. Default: the user's name.</summary>
    [KeyField("database"), JsonPropertyOrder(27), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Database { get; set; }

    /// <summary>Whether the connection must use TLS, for postgresql and grpc. Default: false.</summary>
    [KeyField("tls"), JsonPropertyOrder(28), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? Tls { get; set; }

    /// <summary>
    /// Whether the login must succeed, for postgresql. With false, it is enough that the server asks for a password. Default: true.
    /// </summary>
    [KeyField("login"), JsonPropertyOrder(29), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? Login { get; set; }

    /// <summary>Name of the service whose health is asked for, such as "shop.Orders", for grpc. Default: the whole server.</summary>
    [KeyField("service"), JsonPropertyOrder(30), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Service { get; set; }
}

public sealed partial record ClientLimitsFields
{
    /// <summary>Open connections of one client. Further ones are reset. From 1 to 1000000. Default: no limit.</summary>
    [KeyField("connections")]
    public int? Connections { get; set; }

    /// <summary>
    /// New connections of one client in a second. Further SYNs are dropped, so that the client repeats them. From 1 to 1000000. Default: no
    /// limit.
    /// </summary>
    [KeyField("per_second")]
    public int? PerSecond { get; set; }

    /// <summary>Networks whose clients have no limits, at most 128. Default: [].</summary>
    [KeyField("except")]
    public IReadOnlyList<string>? Except { get; set; }
}

public sealed partial record NodeRequest
{
    /// <summary>
    /// Port on which the node serves. It applies to services without target_port. From 1 to 65535. Default: the service's target port.
    /// </summary>
    [KeyField("port")]
    public int? Port { get; set; }

    /// <summary>Weight of the node relative to the others. 0: no new connections. From 0 to 1000. Default: 100.</summary>
    [KeyField("weight")]
    public int? Weight { get; set; }

    /// <summary>Names of the services that the node serves. Empty: all services. Default: [].</summary>
    [KeyField("services")]
    public IReadOnlyList<string>? Services { get; set; }

    /// <summary>
    /// Connections that each replica opens to the node at most, with forwarding "l4" (docs/operations/nodes.md). From 1 to 1000000.
    /// Default: no limit.
    /// </summary>
    [KeyField("max_connections")]
    public int? MaxConnections { get; set; }
}

public sealed partial record ServicePolicyDocument
{
    /// <summary>
    /// Nodes of the service in order, at most 1024. A weight replaces that of the node in this service. A '*' at the end of a name stands
    /// for any text. ["*"]: all nodes that offer the service. ["(none)"]: no node. Empty: like "*", but the service takes no servers from
    /// another one, and no registered nodes while it has only static ones (docs/operations/scheduling.md). Default: [].
    /// </summary>
    [KeyField("nodes")]
    public IReadOnlyList<ListedNodeFields> Nodes { get; set; } = [];

    /// <summary>
    /// For the scheduler "first": whether a node that returns takes over from a later one of the list. Otherwise, a node stays until it
    /// fails. Default: false.
    /// </summary>
    [KeyField("failback")]
    public bool? Failback { get; set; }

    /// <summary>
    /// Backup nodes that get connections when they are needed. "first": only the first one of backup_nodes that can take them. One of all,
    /// first. Default: "all".
    /// </summary>
    [KeyField("backup_use")]
    public string BackupUse { get; set; } = "all";

    /// <summary>
    /// Time after which connections end when their node fails the check of this service, also if it serves others. Without it, TCP
    /// connections end only if the whole node is down (docs/operations/scheduling.md). A duration such as "30s", or "forever". Default:
    /// that of [node_health], which "default" restores.
    /// </summary>
    [KeyField("flow_grace")]
    public string? FlowGrace { get; set; }

    /// <summary>
    /// Time without a packet after which replicas end an established TCP connection or a UDP flow of this service. A duration such as
    /// "30s". Default: that of [data_plane.timeouts], which "default" restores.
    /// </summary>
    [KeyField("idle_timeout")]
    public string? IdleTimeout { get; set; }

    /// <summary>What one client may use of the service, on each replica. Default: no limits.</summary>
    [KeyField("client_limits")]
    public ClientLimitsFields? ClientLimits { get; set; }
}

public sealed partial record ServiceDocument
{
    /// <summary>
    /// For failover "bgp": time without a healthy node after which replicas withdraw an address of the service, so that another site takes
    /// over (docs/operations/bgp.md). A duration such as "30s". Default: never, which "default" restores.
    /// </summary>
    [KeyField("withdraw_after"), JsonPropertyOrder(22)]
    public string? WithdrawAfter { get; set; }

    /// <summary>
    /// With withdraw_after: time for which a withdrawn address must have a healthy node before replicas announce it. A duration such as
    /// "30s". Default: "30s".
    /// </summary>
    [KeyField("announce_after"), JsonPropertyOrder(23)]
    public string AnnounceAfter { get; set; } = "30s";

    /// <summary>Writes a record of each connection (docs/operations/connection-log.md). Default: false.</summary>
    [KeyField("log_connections"), JsonPropertyOrder(24)]
    public bool LogConnections { get; set; }

    /// <summary>
    /// Whether replicas send the nodes SYNs beside the checks. Without them, only checks and heartbeats find a dead node, and no address
    /// leaves a replica that cannot reach the nodes. Default: true.
    /// </summary>
    [KeyField("probes"), JsonPropertyOrder(25)]
    public bool Probes { get; set; } = true;

    /// <summary>
    /// A client stays with its node until it has had no connection for this time (docs/operations/scheduling.md). A duration such as "30s".
    /// Default: none, which "0s" restores.
    /// </summary>
    [KeyField("persistence"), JsonPropertyOrder(26)]
    public string? Persistence { get; set; }

    /// <summary>With persistence: IPv4 clients in a network with this prefix length share their node. From 0 to 32. Default: 32.</summary>
    [KeyField("persistence_prefix"), JsonPropertyOrder(27)]
    public int PersistencePrefix { get; set; } = 32;

    /// <summary>
    /// With persistence: IPv6 clients in a network with this prefix length share their node. From 1 to 128. Default: 128.
    /// </summary>
    [KeyField("persistence_prefix6"), JsonPropertyOrder(28)]
    public int PersistencePrefix6 { get; set; } = 128;

    /// <summary>
    /// Whether each UDP datagram gets a node by itself, as for syslog. Answers return with every forwarding. Default: false.
    /// </summary>
    [KeyField("per_datagram"), JsonPropertyOrder(29)]
    public bool PerDatagram { get; set; }

    /// <summary>
    /// With persistence: whether remembered clients keep using their node while it is drained or has the weight 0. Default: false.
    /// </summary>
    [KeyField("persistence_during_drain"), JsonPropertyOrder(30)]
    public bool PersistenceDuringDrain { get; set; }

    /// <summary>
    /// With persistence: whether a client has one node for all services that have this key and the same addresses. Default: false.
    /// </summary>
    [KeyField("persistence_shared"), JsonPropertyOrder(31)]
    public bool PersistenceShared { get; set; }

    /// <summary>
    /// For TCP with forwarding "l4": whether replicas answer a flood of SYNs with SYN cookies (docs/operations/sizing.md). Default: on,
    /// unless the service has allow.
    /// </summary>
    [KeyField("syn_cookies"), JsonPropertyOrder(32)]
    public bool? SynCookies { get; set; }

    /// <summary>
    /// For a range of ports or UDP without check: whether the service keeps a node that fails its own check, or those of all its other
    /// services, as long as the machine or its gale-node answers (docs/operations/checks.md). Default: false.
    /// </summary>
    [KeyField("independent"), JsonPropertyOrder(33)]
    public bool Independent { get; set; }

    /// <summary>
    /// Treatment of clients when all nodes fail the check. "keep": they go to the nodes that still accept connections. Do not use that with
    /// an HTTP check that asks for a role, such as that of Patroni (docs/operations/checks.md). One of refuse, keep. Default: "refuse".
    /// </summary>
    [KeyField("if_all_fail"), JsonPropertyOrder(34)]
    public string IfAllFail { get; set; } = "refuse";

    /// <summary>A text for people, or for the program that manages the service. It has no effect on traffic. Default: none.</summary>
    [KeyField("note"), JsonPropertyOrder(35)]
    public string? Note { get; set; }
}

public sealed partial record ServiceStateDocument
{
    /// <summary>
    /// For failover "bgp": time without a healthy node after which replicas withdraw an address of the service, so that another site takes
    /// over (docs/operations/bgp.md). A duration such as "30s". Default: never, which "default" restores.
    /// </summary>
    [KeyField("withdraw_after"), JsonPropertyOrder(22)]
    public string? WithdrawAfter { get; set; }

    /// <summary>
    /// With withdraw_after: time for which a withdrawn address must have a healthy node before replicas announce it. A duration such as
    /// "30s". Default: "30s".
    /// </summary>
    [KeyField("announce_after"), JsonPropertyOrder(23)]
    public string AnnounceAfter { get; set; } = "30s";

    /// <summary>Writes a record of each connection (docs/operations/connection-log.md). Default: false.</summary>
    [KeyField("log_connections"), JsonPropertyOrder(24)]
    public bool LogConnections { get; set; }

    /// <summary>
    /// Whether replicas send the nodes SYNs beside the checks. Without them, only checks and heartbeats find a dead node, and no address
    /// leaves a replica that cannot reach the nodes. Default: true.
    /// </summary>
    [KeyField("probes"), JsonPropertyOrder(25)]
    public bool Probes { get; set; } = true;

    /// <summary>
    /// A client stays with its node until it has had no connection for this time (docs/operations/scheduling.md). A duration such as "30s".
    /// Default: none, which "0s" restores.
    /// </summary>
    [KeyField("persistence"), JsonPropertyOrder(26)]
    public string? Persistence { get; set; }

    /// <summary>With persistence: IPv4 clients in a network with this prefix length share their node. From 0 to 32. Default: 32.</summary>
    [KeyField("persistence_prefix"), JsonPropertyOrder(27)]
    public int PersistencePrefix { get; set; } = 32;

    /// <summary>
    /// With persistence: IPv6 clients in a network with this prefix length share their node. From 1 to 128. Default: 128.
    /// </summary>
    [KeyField("persistence_prefix6"), JsonPropertyOrder(28)]
    public int PersistencePrefix6 { get; set; } = 128;

    /// <summary>
    /// Whether each UDP datagram gets a node by itself, as for syslog. Answers return with every forwarding. Default: false.
    /// </summary>
    [KeyField("per_datagram"), JsonPropertyOrder(29)]
    public bool PerDatagram { get; set; }

    /// <summary>
    /// With persistence: whether remembered clients keep using their node while it is drained or has the weight 0. Default: false.
    /// </summary>
    [KeyField("persistence_during_drain"), JsonPropertyOrder(30)]
    public bool PersistenceDuringDrain { get; set; }

    /// <summary>
    /// With persistence: whether a client has one node for all services that have this key and the same addresses. Default: false.
    /// </summary>
    [KeyField("persistence_shared"), JsonPropertyOrder(31)]
    public bool PersistenceShared { get; set; }

    /// <summary>
    /// For TCP with forwarding "l4": whether replicas answer a flood of SYNs with SYN cookies (docs/operations/sizing.md). Default: on,
    /// unless the service has allow.
    /// </summary>
    [KeyField("syn_cookies"), JsonPropertyOrder(32)]
    public bool? SynCookies { get; set; }

    /// <summary>
    /// For a range of ports or UDP without check: whether the service keeps a node that fails its own check, or those of all its other
    /// services, as long as the machine or its gale-node answers (docs/operations/checks.md). Default: false.
    /// </summary>
    [KeyField("independent"), JsonPropertyOrder(33)]
    public bool Independent { get; set; }

    /// <summary>
    /// Treatment of clients when all nodes fail the check. "keep": they go to the nodes that still accept connections. Do not use that with
    /// an HTTP check that asks for a role, such as that of Patroni (docs/operations/checks.md). One of refuse, keep. Default: "refuse".
    /// </summary>
    [KeyField("if_all_fail"), JsonPropertyOrder(34)]
    public string IfAllFail { get; set; } = "refuse";

    /// <summary>A text for people, or for the program that manages the service. It has no effect on traffic. Default: none.</summary>
    [KeyField("note"), JsonPropertyOrder(35)]
    public string? Note { get; set; }
}

public sealed partial record NodeDocument
{
}

public sealed partial record NodeStateDocument
{
}
