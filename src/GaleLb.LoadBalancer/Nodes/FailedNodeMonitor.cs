using System.Collections.Immutable;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.V1;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes;

/// <summary>
/// Lets all replicas probe the failed nodes about which the leader waits for evidence. An unanswered node returns when one replica reaches
/// it. A silent suspect leaves when none does, and a majority finds it unreachable.
/// </summary>
internal sealed class FailedNodeMonitor(
    IReplica replica, SynchronizedHealthEvaluator health, ConnectSurvey survey, TimeProvider time, ILogger<FailedNodeMonitor> log)
    : PeriodicWork(Interval, time, log, Work.Nodes)
{
    /// <summary>Linux sends each replica at most one port unreachable in this time (net.ipv4.icmp_ratelimit).</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>A replica probes a suspect twice, for up to 1.4 s each time.</summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(3.5);

    /// <summary>The next round begins after this name, so that each of many nodes gets its turn.</summary>
    private string _lastProbed = "";

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        ImmutableArray<NodeRecord> waiting = health.FindNodesToProbe();
        if (waiting.IsEmpty)
            return;
        NodeRecord[] nodes = [.. waiting.OrderBy(node => string.CompareOrdinal(node.Name, _lastProbed) <= 0).Take(ConnectSurvey.NodesMax)];
        _lastProbed = nodes[^1].Name;
        ConnectRequest request = new() { Failed = { nodes.Select(node => node.Name) } };
        ConnectResponse[] answers = await survey.AskAllAsync(request, AnswerTimeout, stop);
        foreach (NodeRecord node in nodes)
        {
            if (answers.Any(answer => answer.Reached.Contains(node.Name)))
                health.Probed(node, isReached: true);
            else if (answers.Count(answer => answer.Unreachable.Contains(node.Name)) >= replica.Status.Membership.Quorum)
                health.Probed(node, isReached: false);
        }
    }
}
