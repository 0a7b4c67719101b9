using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using GaleLb.LoadBalancer.Local;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.Security;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Peers;

/// <summary>Explains why an introduction has failed although the other replica's port accepts connections.</summary>
internal sealed class LinkObstacles(ReplicaIdentity identity, TlsIdentity? tls, TimeProvider time)
{
    /// <summary>Whether nothing came back in time. A machine that is switched off looks like that too.</summary>
    public static bool IsSilence(Status failure) => failure.Cause() switch
    {
        SocketException error => error.SocketErrorCode == SocketError.TimedOut,
        // .NET ends a connection whose ping is not answered, and has no code of its own for that.
        HttpProtocolException error => error.Message.Contains("ping", StringComparison.Ordinal),
        _ => failure.StatusCode == StatusCode.DeadlineExceeded,
    };

    /// <summary>Whether the other replica has sent this status.</summary>
    public static bool IsAnswer(Status failure) => failure.Cause() is null && !IsSilence(failure);

    /// <summary>
    /// Whether a port that accepts connections has denied access or failed in TLS. A server that rejects a certificate, or expects one,
    /// only ends the connection.
    /// </summary>
    public static bool IsRefusal(Status failure) =>
        IsAnswer(failure) ? failure.StatusCode == StatusCode.PermissionDenied : !IsSilence(failure);

    /// <summary>Returns a sentence that stays the same as long as the cause does.</summary>
    /// <param name="isMember">Whether both replicas are members by this replica's log.</param>
    public string Describe(string address, Status failure, bool isMember)
    {
        if (IsSilence(failure))
            return $"{address} accepts connections but does not answer: its process may hang, or the network may lose large packets";
        if (failure.StatusCode == StatusCode.PermissionDenied && isMember)
        {
            string advice = identity.IsMachineOnly
                ? "If this replica was removed, or the cluster was recovered without it, stop it, move its data_directory aside, and join "
                + "again with a token from `galectl invite`"
                : $"If it has missed a change of members, or was restored from an older image, add {identity.Address} to its "
                + "load_balancer_quorum.addresses and restart it; if this replica was removed, stop this one";
            return $"{address} runs, but refuses this replica: {failure.Detail}. {advice}";
        }
        if (IsAnswer(failure))
            return $"{address} runs, but answers {failure.Describe()}";
        if (OwnCertificateFault(identity.Endpoint.Address) is { } own)
            return $"{address} accepts connections, but this replica cannot use its own {own}";
        if (failure.Cause() is AuthenticationException)
            return $"{address} accepts connections, but {failure.Describe()}";
        string guess = tls is null ? "it may expect a certificate" : "it may not trust this replica's certificate, or use none";
        return $"{address} accepts connections but ends them: {guess}; its log has the reason";
    }

    private string? OwnCertificateFault(IPAddress own) =>
        tls is not null && CertificateHealth.Of(tls, time.GetUtcNow(), own) is { IsAccepted: false } health ? health.Warnings[0] : null;
}
