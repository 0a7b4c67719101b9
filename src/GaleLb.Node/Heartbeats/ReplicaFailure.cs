using System.Net.Sockets;
using GaleLb.Configuration.Options;
using GaleLb.Rpc.Client;
using Grpc.Core;

namespace GaleLb.Node.Heartbeats;

/// <summary>Creates error messages for replicas that cannot be used.</summary>
internal static class ReplicaFailure
{
    public static string Describe(LoadBalancerAddress replica, RpcException failure, bool hasCredentials = true)
    {
        for (Exception? cause = failure; cause is not null; cause = cause.InnerException)
        {
            if (cause is SocketException { SocketErrorCode: SocketError.ConnectionRefused })
            {
                return $"{replica} refused the connection: check that gale-lb runs there. Its default node_port is "
                    + $"{LoadBalancerAddress.DefaultPort}.";
            }

            if (cause is SocketException { SocketErrorCode: SocketError.HostNotFound or SocketError.NoData or SocketError.TryAgain })
                return $"{replica}: the name cannot be resolved: {cause.Message}";
            if (cause is SocketException { SocketErrorCode: SocketError.AddressNotAvailable })
                return $"{replica}: node.ip is not an address of this machine.";
        }
        return failure.StatusCode switch
        {
            StatusCode.Unimplemented =>
                $"{replica} does not serve nodes: expected gale-lb's node_port, by default {LoadBalancerAddress.DefaultPort}. "
                + $"({failure.Status.Detail})",
            StatusCode.DeadlineExceeded => $"{replica} did not answer in time.",
            _ when !hasCredentials
                && failure.Status.Cause() is IOException or SocketException { SocketErrorCode: SocketError.ConnectionReset } =>
                $"{replica}: {failure.Status.Describe().TrimEnd('.')}. If it has a cluster_key, this node needs a node_token_file.",
            _ => $"{replica}: {failure.Status.Describe()}",
        };
    }
}
