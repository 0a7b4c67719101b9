using System.Collections.Immutable;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using GaleLb.LoadBalancer.Access;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Nodes;

/// <summary>
/// Decides who may call the node port: callers from the allowed networks and, if tokens are configured, with one of them.
/// Certificates are checked during the TLS handshake.
/// </summary>
/// <param name="allowed">Null: from anywhere.</param>
/// <param name="tokens">Null: none is asked for.</param>
internal sealed class NodeAccess(IReadOnlyCollection<IPNetwork>? allowed, IEnumerable<string>? tokens, Refusals refusals)
{
    /// <summary>A heartbeat names up to 512 services of 253 characters, four times.</summary>
    public const int MessageBytesMax = 640 << 10;

    private readonly ImmutableArray<byte[]>? _expected = tokens is null
        ? null
        : [.. tokens.Select(token => Encoding.UTF8.GetBytes("Bearer " + token))];

    /// <summary>The networks in which nodes may be. Null: anywhere.</summary>
    public IReadOnlyCollection<IPNetwork>? Allowed { get; set; } = allowed;

    /// <summary>Whether these are the subnets of this replica's interface. Other replicas may then allow further ones.</summary>
    public bool FollowsInterface { get; set; }

    public Status Check(HttpContext context)
    {
        IPAddress caller = CallerAddress.Normalize(context.Connection.RemoteIpAddress)!;
        if (!Allows(caller))
            return Refuse(caller, RefusalReason.Address, StatusCode.PermissionDenied, Refusal(caller));
        if (_expected is not { } expected)
            return Status.DefaultSuccess;
        byte[] shown = Encoding.UTF8.GetBytes(context.Request.Headers.Authorization.FirstOrDefault() ?? "");
        // All of them, so that the time taken does not tell which one came close.
        return expected.Aggregate(false, (isKnown, token) => isKnown | CryptographicOperations.FixedTimeEquals(shown, token))
            ? Status.DefaultSuccess
            : Refuse(caller, RefusalReason.Token, StatusCode.Unauthenticated, "the metadata authorization with a node token expected");
    }

    /// <summary>Why a node cannot be at an address that is not allowed.</summary>
    public string Refusal(IPAddress address) =>
        $"{address} is in none of the allowed networks ({string.Join(", ", Allowed?.Distinct() ?? [])}); [security] allowed_nodes "
        + "names them";

    /// <summary>Whether a node may be at this address.</summary>
    public bool Allows(IPAddress address) => Allowed?.Any(network => network.Contains(address)) != false;

    /// <summary>
    /// Returns why a node without gale-node cannot be at an address; null if it can. The replicas connect only to allowed ones.
    /// </summary>
    public string? FindObstacle(IPAddress address)
    {
        if (address.IsIPv6LinkLocal)
            return $"{address} is a link-local address, which is not unique; expected another address of the node";
        return Allows(address) ? null : Refusal(address);
    }

    private Status Refuse(IPAddress caller, RefusalReason reason, StatusCode code, string message)
    {
        refusals.Add(ListenerKind.Node, reason, caller, message);
        return new Status(code, message);
    }
}
