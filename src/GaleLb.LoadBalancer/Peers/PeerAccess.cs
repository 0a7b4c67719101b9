using System.Net;
using System.Security.Cryptography.X509Certificates;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Local;
using GaleLb.State.Log;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Peers;

/// <summary>
/// Decides who may call the replica port: listed replicas, members, and guests. Their address must be in their certificate or, without
/// mutual TLS, the source of the connection. A valid certificate is not enough, because nodes have one from the same authority.
/// </summary>
/// <param name="guests">See <see cref="PeerNetwork.Guests"/>.</param>
/// <param name="callers">Null without TLS.</param>
/// <param name="claimed">Called for each unknown caller that claims its own address. One without a claim has called no member.</param>
internal sealed class PeerAccess(
    ReplicaIdentity identity, IStatusSource replica, Func<IEnumerable<string>> guests, bool mutualTls, Refusals refusals,
    OpenCallers? callers, Action<MemberClaim> claimed)
{
    public Status Check(HttpContext context)
    {
        if (callers?.IsOutdated(context, ListenerKind.Peer) == true)
            return Refuse(context, OpenCallers.Outdated).Status;
        IEnumerable<string> expected = identity.Peers.Concat(replica.Status.Membership.Members.Select(m => m.Address)).Concat(guests());
        if (expected.Any(address => IsOf(address, context)) || MayKnowBetter(context))
        {
            callers?.Admit(context, ListenerKind.Peer);
            return Status.DefaultSuccess;
        }

        string reason = $"{Shown(context)} is neither listed in load_balancer_quorum.addresses nor a member";
        if (MemberClaim.Parse(context.Request.Headers[MemberClaim.Header]) is { } claim && IsOf(claim.Address, context))
        {
            claimed(claim);
            return Refuse(context, reason).Status;
        }
        // Replicas usually have the same port. The caller has its own advice, with the exact one.
        IPEndPoint caller = new(CallerAddress.Normalize(context.Connection.RemoteIpAddress)!, identity.Endpoint.Port);
        if (!context.Request.Headers.ContainsKey(MemberClaim.Header))
            claimed(new MemberClaim(Called: MemberId.None, caller.ToString(), End: default));
        return Refuse(context, reason, $"; if it is a new replica, run: `galectl cluster add {caller}`").Status;
    }

    /// <summary>Whether the caller is the replica at the given endpoint, "ip:port".</summary>
    public bool IsOf(string endpoint, HttpContext context)
    {
        IPAddress address = IPEndPoint.Parse(endpoint).Address;
        X509Certificate2? certificate = context.Connection.ClientCertificate;
        return NeedsCertificate(context)
            ? certificate?.MatchesHostname(address.ToString(), allowWildcards: false, allowCommonName: false) == true
            : address.Equals(CallerAddress.Normalize(context.Connection.RemoteIpAddress));
    }

    /// <summary>Logs and counts a caller that is not allowed, and returns the error for it.</summary>
    /// <param name="advice">Follows the reason in the log.</param>
    public RpcException Refuse(HttpContext context, string reason, string advice = "")
    {
        IPAddress? caller = CallerAddress.Normalize(context.Connection.RemoteIpAddress);
        RefusalReason kind = NeedsCertificate(context) ? RefusalReason.Certificate : RefusalReason.Address;
        refusals.Add(ListenerKind.Peer, kind, caller!, reason + advice);
        return new RpcException(new Status(StatusCode.PermissionDenied, reason));
    }

    /// <summary>The caller as <see cref="IsOf(string, HttpContext)"/> sees it, for messages.</summary>
    public string Shown(HttpContext context) => NeedsCertificate(context)
        ? $"the replica that the certificate {context.Connection.ClientCertificate?.Subject} names"
        : $"{CallerAddress.Normalize(context.Connection.RemoteIpAddress)}";

    /// <summary>
    /// A file with machine_only names no other replica. So a holder of the cluster key may call while this replica is no member by its
    /// log, or if it has a newer log with this replica. Only such holders have certificates.
    /// </summary>
    private bool MayKnowBetter(HttpContext context)
    {
        if (!identity.IsMachineOnly || !NeedsCertificate(context) || context.Connection.ClientCertificate is null)
            return false;
        ReplicaStatus own = replica.Status;
        if (own.Membership.Find(own.Self) is null)
            return true;
        MemberClaim? claim = MemberClaim.Parse(context.Request.Headers[MemberClaim.Header]);
        return claim?.Called == own.Self && claim.End.IsNewerThan(own.End);
    }

    private bool NeedsCertificate(HttpContext context) => mutualTls && callers?.IsStillPlain(context) != true;
}
