using System.Runtime.CompilerServices;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Nodes.Leader;

/// <summary>Lets all replicas try to reach some nodes at the same time.</summary>
/// <param name="reach">Null if this replica takes no addresses from others.</param>
internal sealed class ConnectSurvey(
    PeerNetwork network, LifeDiagnosis inUse, FailedNodeDiagnosis failed, ReachProber? reach, TimeProvider time, ILogger<ConnectSurvey> log)
{
    /// <summary>The number of nodes in one message.</summary>
    public const int NodesMax = 64;

    /// <summary>Returns the answers as they arrive: that of this replica, and of each other one that gives one in time.</summary>
    public async IAsyncEnumerable<ConnectResponse> AskAllAsync(
        ConnectRequest request, TimeSpan timeout, [EnumeratorCancellation] CancellationToken stop)
    {
        Task<ConnectResponse?>[] calls = [AskHereAsync(), .. network.Links.Select(link => AskAsync(link, request, timeout, stop))];
        await foreach (Task<ConnectResponse?> call in Task.WhenEach(calls).WithCancellation(stop))
        {
            if (await call is { } answer)
                yield return answer;
        }

        async Task<ConnectResponse?> AskHereAsync() => await ConnectHereAsync(request, stop);
    }

    /// <summary>Returns the answers of the other replicas that give one in time.</summary>
    public async Task<Dictionary<MemberId, ConnectResponse>> AskOthersAsync(
        ConnectRequest request, TimeSpan timeout, CancellationToken stop)
    {
        PeerLink[] links = [.. network.Links];
        ConnectResponse?[] answers = await Task.WhenAll(links.Select(link => AskAsync(link, request, timeout, stop)));
        Dictionary<MemberId, ConnectResponse> byMember = [];
        foreach ((PeerLink link, ConnectResponse? answer) in links.Zip(answers))
        {
            if (answer is not null && network.Directory.Find(link.Address) is { Refusal: null } peer)
                byMember[peer.Id] = answer;
        }

        return byMember;
    }

    public async Task<ConnectResponse> ConnectHereAsync(ConnectRequest request, CancellationToken stop)
    {
        ILookup<Life, string> byLife = await inUse.RunAsync(request.Nodes.Take(NodesMax), stop);
        ILookup<NodeReach, string> byReach = await failed.RunAsync([.. request.Failed.Take(NodesMax)], request.HaveRefused, stop);
        ProbedPort[] ports = await failed.TryPortsAsync([.. request.InUse.Take(NodesMax)], stop);
        string[] served = reach is null || request.Compared.Count == 0 ? [] : await reach.FindServedAsync(request.Compared, stop);
        return new ConnectResponse
        {
            Served = { served },
            Ports = { ports },
            Answering = { byLife[Life.Stays].Concat(byLife[Life.Undecided]) },
            Undecided = { byLife[Life.Undecided] },
            Refusing = { byLife[Life.Refuses] },
            Reached = { byReach[NodeReach.Reached] },
            Unreachable = { byReach[NodeReach.Unreachable] },
        };
    }

    private async Task<ConnectResponse?> AskAsync(PeerLink link, ConnectRequest request, TimeSpan timeout, CancellationToken stop)
    {
        try
        {
            return await link.CallAsync((peer, options) => peer.ConnectAsync(request, options), timeout, time, stop);
        }
        catch (RpcException error)
        {
            log.LogDebug(error, "Replica {Address} did not say which nodes it reaches", link.Address);
            return null;
        }
    }
}
