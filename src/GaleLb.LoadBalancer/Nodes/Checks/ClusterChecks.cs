using GaleLb.LoadBalancer.Peers;
using GaleLb.Rpc.V1;

namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <summary>What the last checks of a service have found, on this replica and on the others.</summary>
internal sealed class ClusterChecks(PeerSurvey survey, NodeChecker checker)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    public Task<ReplicaAnswer<CheckList>[]> ListAsync(CheckListRequest request, CancellationToken cancellation) => survey.AskAsync(
        () => Task.FromResult(ListHere(request)), (peer, options) => peer.ListChecksAsync(request, options), Timeout, cancellation);

    public CheckList ListHere(CheckListRequest request)
    {
        CheckList list = new();
        foreach (string node in request.Nodes)
        {
            if (checker.FindLastResult(node, request.Service) is { } last)
                list.Nodes[node] = new LastCheck { Outcome = last.Outcome.ToString().ToLowerInvariant(), Detail = last.Detail };
        }
        return list;
    }
}
