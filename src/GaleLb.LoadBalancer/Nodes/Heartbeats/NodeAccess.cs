using System.Collections.Immutable;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using GaleLb.LoadBalancer.Access;
using GaleLb.State.Access;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Nodes.Heartbeats;

/// <summary>
/// Decides who may call the node port: callers from the allowed networks and, if tokens are configured, with one of them.
/// Certificates are checked during the TLS handshake.
/// </summary>
/// <param name="allowed">Null: from anywhere.</param>
/// <param name="tokens">Those of node_token_file; null without that file.</param>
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

    /// <summary>Where callers without TLS may be during a change, if those with certificates may be anywhere.</summary>
    public IReadOnlyCollection<IPNetwork> Subnets { get; init; } = [];

    /// <summary>Null without a cluster key.</summary>
    public required ClusterTokens? Tokens { get; init; }

    /// <summary>Null without TLS.</summary>
    public required OpenCallers? Callers { get; init; }

    public Status Check(HttpContext context)
    {
        IPAddress caller = CallerAddress.Normalize(context.Connection.RemoteIpAddress)!;
        if (!Allows(caller))
            return Refuse(caller, RefusalReason.Address, StatusCode.PermissionDenied, Refusal(caller));
        if (Callers?.IsOutdated(context, ListenerKind.Node) == true)
            return Refuse(caller, RefusalReason.Certificate, StatusCode.PermissionDenied, OpenCallers.Outdated);
        bool isPlain = Callers?.IsStillPlain(context) == true;
        if (isPlain && Allowed is null && !Subnets.Any(subnet => subnet.Contains(caller)))
            return Refuse(caller, RefusalReason.Address, StatusCode.PermissionDenied, "without TLS, its network must be in allowed_nodes");
        string header = context.Request.Headers.Authorization.FirstOrDefault() ?? "";
        bool needsToken = _expected is not null || (Tokens is not null && !isPlain);
        // The tokens of the file were sent without TLS, so they do not count with a cluster key.
        bool takesFile = Tokens is null || isPlain;
        TokenRecord? token = null;
        if (needsToken && !(takesFile && IsInFile(header)))
        {
            if (Tokens is { HasCaughtUp: false })
                return new Status(StatusCode.Unavailable, "this replica has not caught up with a leader; use another replica");
            token = Tokens?.Find(header.Split(' ')[^1]);
            if (token is not { Role: TokenRecord.NodeRole })
                return Refuse(caller, RefusalReason.Token, StatusCode.Unauthenticated, Explain(token));
        }

        Callers?.Admit(context, ListenerKind.Node, token);
        return Status.DefaultSuccess;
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

    private bool IsInFile(string header)
    {
        byte[] shown = Encoding.UTF8.GetBytes(header);
        // All of them, so that the time taken does not tell which one came close.
        return (_expected ?? []).Aggregate(false, (isKnown, token) => isKnown | CryptographicOperations.FixedTimeEquals(shown, token));
    }

    private string Explain(TokenRecord? token) => (Tokens, token) switch
    {
        (null, _) => "the metadata authorization with a node token expected",
        (_, null) => "the token is missing, unknown or revoked; expected one from: `galectl tokens create NAME node`",
        _ => $"the token '{token.Name}' has the role {token.Role}; expected the role node",
    };

    private Status Refuse(IPAddress caller, RefusalReason reason, StatusCode code, string message)
    {
        refusals.Add(ListenerKind.Node, reason, caller, message);
        return new Status(code, message);
    }
}
