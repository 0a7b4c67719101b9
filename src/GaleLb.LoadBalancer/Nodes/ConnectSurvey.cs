using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.V1;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Nodes;

/// <summary>Lets all replicas try to reach some nodes at the same time.</summary>
internal sealed class ConnectSurvey(
    PeerNetwork network, LifeDiagnosis inUse, FailedNodeDiagnosis failed, TimeProvider time, ILogger<ConnectSurvey> log)
{
    /// <summary>The number of nodes in one message.</summary>
    public const int NodesMax = 64;

    /// <summary>Returns the answer of this replica, and of each other one that gives one in time.</summary>
    public async Task<ConnectResponse[]> AskAllAsync(ConnectRequest request, TimeSpan timeout, CancellationToken stop)
    {
        Task<ConnectResponse> own = ConnectHereAsync(request, stop);
        ConnectResponse?[] others = await Task.WhenAll(network.Links.Select(link => AskAsync(link, request, timeout, stop)));
        return [await own, .. others.OfType<ConnectResponse>()];
    }

    public async Task<ConnectResponse> ConnectHereAsync(ConnectRequest request, CancellationToken stop)
    {
        IReadOnlySet<string> answering = await inUse.FindAnsweringAsync(request.Nodes.Take(NodesMax), stop);
        ILookup<NodeReach, string> byReach = await failed.RunAsync([.. request.Failed.Take(NodesMax)], stop);
        return new ConnectResponse
        {
            Answering = { answering },
            Reached = { byReach[NodeReach.Reached] },
            Unreachable = { byReach[NodeReach.Unreachable] },
        };
    }

    private async Task<ConnectResponse?> AskAsync(PeerLink link, ConnectRequest request, TimeSpan timeout, CancellationToken stop)
    {
        try
        {
            return await time.CallAsync(
                timeout, ended => link.Client.ConnectAsync(request, network.CallerHeader, cancellationToken: ended), stop);
        }
        catch (RpcException error)
        {
            log.LogDebug(error, "Replica {Address} did not say which nodes it reaches", link.Address);
            return null;
        }
    }
}
