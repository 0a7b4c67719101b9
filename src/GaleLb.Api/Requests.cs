namespace GaleLb.Api;

// The bodies of write requests. gale-lb rejects fields that are not defined here.

public sealed record WeightRequest(int? Weight);

public sealed record BanRequest(string? Node, string? Duration, [property: LengthMax(1024)] string? Reason);

public sealed record BlockRequest(string? Cidr, string? Duration, [property: LengthMax(1024)] string? Reason);

public sealed record MemberRequest(string? Address, string? Role);

public sealed record TransferRequest(string? To);

/// <param name="Replica">Its id, its address as IP:PORT, or its IP.</param>
public sealed record HolderRequest(string? Replica);

/// <param name="Port">A port, or a range of ports such as "10000-10999".</param>
/// <param name="LastPort">
/// The last port of a range that begins with port. If omitted, the service has only port. Exception: if If-Match names a version of the
/// service with a range that begins at this port, the range stays.
/// </param>
/// <param name="TargetPortSet">
/// Whether target_port takes precedence over a node's service_port. If omitted, it does if target_port is given. Exception: if If-Match
/// names a version of the service with the same target_port, which was not set explicitly, it stays that way.
/// </param>
/// <param name="Scheduler">
/// "maglev", "least_load", "least_connections" or "first". If omitted: the current scheduler if If-Match names a version of the service,
/// otherwise "maglev". The same holds for nodes and the fields after it.
/// </param>
/// <param name="ProxyProtocol">
/// Whether nodes get a PROXY protocol header with the client's address. If omitted: the current value if If-Match names a version of the
/// service, otherwise false. Open connections keep the value that they began with.
/// </param>
/// <param name="Check">
/// How to check the service on nodes. If omitted: the current check if If-Match names a version of the service, otherwise a connection.
/// </param>
/// <param name="Allow">
/// The networks whose clients may use the service, such as "198.51.100.0/24"; an empty list for everyone. If omitted: the current list if
/// If-Match names a version of the service, otherwise everyone.
/// </param>
/// <param name="BackupNodes">
/// Names of nodes that get connections only while fewer than min_nodes others can; "dr-*" stands for all that begin with "dr-". If omitted:
/// the current ones if If-Match names a version of the service, otherwise none.
/// </param>
/// <param name="MinNodes">If omitted: the current number if If-Match names a version of the service, otherwise 1.</param>
/// <param name="SlowStart">
/// The time over which a node that begins to get connections reaches its weight, such as "30s"; "0s" for none. If omitted: the current one
/// if If-Match names a version of the service, otherwise none.
/// </param>
/// <param name="Nodes">The nodes of the service in order; an empty list (default) for all nodes that are for it.</param>
/// <param name="Failback">For the scheduler "first": whether a node that returns takes over from a later one; default: true.</param>
/// <param name="BackupUse">"all" (default), or "first" for only the first backup node that can take connections.</param>
/// <param name="FlowGrace">
/// The time after which connections end when their node fails the check: a duration from "0s", "forever", or "default".
/// </param>
/// <param name="IdleTimeout">The time without a packet after which a flow is forgotten, or "default" for that of the replica.</param>
/// <param name="ClientLimits">Limits for each client; an object without fields for none.</param>
public sealed record ServiceRequest(
    string? Name, IReadOnlyList<string>? Addresses, PortRequest? Port, int? LastPort, string? Protocol, string? Forwarding,
    string? Hash, int? TargetPort, bool? TargetPortSet, string? Scheduler, bool? ProxyProtocol,
    CheckFields? Check = null, IReadOnlyList<string>? Allow = null,
    IReadOnlyList<string>? BackupNodes = null, int? MinNodes = null, string? SlowStart = null,
    IReadOnlyList<ListedNodeFields>? Nodes = null, bool? Failback = null, string? BackupUse = null, string? FlowGrace = null,
    string? IdleTimeout = null, ClientLimitsFields? ClientLimits = null);

/// <summary>An item in the list of a service's nodes. A request can have only the name instead.</summary>
/// <param name="Name">The name of a node; "web-*" stands for all that begin with "web-".</param>
/// <param name="Weight">0 to 1000; default: the weight of the node.</param>
public sealed record ListedNodeFields(string? Name, int? Weight = null);

/// <summary>What one client may use of a service, on each replica.</summary>
/// <param name="Connections">Open connections; default: no limit.</param>
/// <param name="PerSecond">New connections in a second; default: no limit.</param>
/// <param name="Except">The networks whose clients have no limits.</param>
public sealed record ClientLimitsFields(int? Connections, int? PerSecond, IReadOnlyList<string>? Except);

/// <param name="Address">The node's IP address, within the allowed networks.</param>
/// <param name="Port">The port for services without target_port; default: the port of each service.</param>
/// <param name="Weight">0 to 1000; default: 100.</param>
/// <param name="Services">The names of its services; default: all.</param>
/// <param name="MaxConnections">How many connections each replica opens to the node at most, 1 to 1000000; default: no limit.</param>
public sealed record NodeRequest(
    string? Name, string? Address, int? Port, int? Weight, IReadOnlyList<string>? Services, int? MaxConnections = null);
