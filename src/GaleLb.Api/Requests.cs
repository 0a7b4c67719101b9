using System.Text.Json.Serialization;

namespace GaleLb.Api;

// The bodies of write requests. gale-lb rejects fields that are not defined here or in KeyFields.cs.

public sealed record WeightRequest(int? Weight);

/// <param name="Nodes">Their names; 1 to 1000.</param>
public sealed record DrainRequest(IReadOnlyList<string>? Nodes);

public sealed record BanRequest(string? Node, string? Duration, [property: LengthMax(1024)] string? Reason);

public sealed record BlockRequest(string? Cidr, string? Duration, [property: LengthMax(1024)] string? Reason);

/// <param name="Address">The waiting replica's IP:PORT, or its IP if the port is 9090.</param>
/// <param name="Role">voter, which is the default, or observer.</param>
public sealed record MemberRequest(string? Address, string? Role);

/// <param name="To">The id of the new leader, its address as IP:PORT, or its IP. Without it, the leader chooses.</param>
public sealed record TransferRequest(string? To);

/// <param name="Replica">Its id, its address as IP:PORT, or its IP.</param>
public sealed record HolderRequest(string? Replica);

/// <summary>
/// A service. Omitted fields have their defaults. If If-Match names a version of the service, they keep their values instead, except for
/// addresses, protocol, forwarding, hash and target_port. A service as GET returns it is accepted too.
/// </summary>
public sealed partial record ServiceRequest
{
    /// <summary>
    /// A port, a range such as "10000-10999", or a list such as [80, 443]. If If-Match names a version of the service with a list that
    /// begins at this number, the list stays; write [80] for that port alone.
    /// </summary>
    [JsonPropertyOrder(-10)]
    public PortRequest? Port { get; set; }

    /// <summary>The list of ports as GET returns it. It must agree with port.</summary>
    public PortRequest? Ports { get; set; }

    /// <summary>
    /// The last port of a range that begins with port. If omitted, the service has only port. Exception: if If-Match names a version of the
    /// service with a range that begins at this port, the range stays.
    /// </summary>
    [JsonPropertyOrder(-9)]
    public int? LastPort { get; set; }

    /// <summary>
    /// Whether target_port takes precedence over a node's service_port. If omitted, it does if target_port is given. Exception: if If-Match
    /// names a version of the service with the same target_port, which was not set explicitly, it stays that way.
    /// </summary>
    [JsonPropertyOrder(-4)]
    public bool? TargetPortSet { get; set; }
}

/// <summary>An item in the list of a service's nodes. A request can have only the name instead.</summary>
/// <param name="Name">The name of a node; "web-*" stands for all that begin with "web-".</param>
/// <param name="Weight">0 to 1000; default: the weight of the node.</param>
public sealed record ListedNodeFields(string? Name, int? Weight = null);

/// <summary>What one client may use of a service, on each replica. An object without fields stands for no limits.</summary>
public sealed partial record ClientLimitsFields;

/// <param name="Address">The node's IP address, within the allowed networks.</param>
public sealed partial record NodeRequest(
    [property: JsonPropertyOrder(-2)] string? Name, [property: JsonPropertyOrder(-1)] string? Address)
{
    /// <summary>The node's address in the other IP version, within the allowed networks. Not for nodes of groups.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? SecondAddress { get; set; }
}
