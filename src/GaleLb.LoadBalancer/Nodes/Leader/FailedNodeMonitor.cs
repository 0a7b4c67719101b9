using GaleLb.Consensus;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.V1;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes.Leader;

/// <summary>
/// Lets all replicas probe the failed nodes about which the leader waits for evidence. An unanswered node returns when one replica reaches
/// it. A silent suspect leaves when none does, and a majority finds it unreachable.
/// </summary>
/// <param name="ofSuspects">
/// Whether this instance follows the suspects, or the nodes that are down. Suspects take longer, and must not delay a return.
/// </param>
internal sealed class FailedNodeMonitor(
    bool ofSuspects, IReplica replica, SynchronizedHealthEvaluator health, ConnectSurvey survey, TimeProvider time,
    ILogger<FailedNodeMonitor> log)
    : PeriodicWork(Interval, time, log, Work.Nodes)
{
    /// <summary>Linux sends each replica at most one port unreachable in this time (net.ipv4.icmp_ratelimit).</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>A probe takes up to 1.4 s, and a suspect gets two in a row.</summary>
    public static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1.8);

    /// <summary>The next round begins after this name, so that each of many nodes gets its turn.</summary>
    private string _lastProbed = "";

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        NodeRecord[] waiting = [.. health.FindNodesToProbe().Where(node => node.IsSuspect == ofSuspects)];
        if (waiting.Length == 0)
            return;
        NodeRecord[] nodes = [.. waiting.OrderBy(node => string.CompareOrdinal(node.Name, _lastProbed) <= 0).Take(ConnectSurvey.NodesMax)];
        _lastProbed = nodes[^1].Name;
        ConnectRequest request = new()
        {
            Failed = { nodes.Select(node => node.Name) },
            HaveRefused = { nodes.Where(health.HasRefused).Select(node => node.Name) },
        };
        List<ConnectResponse> answers = [];
        await foreach (ConnectResponse answer in survey.AskAllAsync(request, ofSuspects ? 2 * ProbeTimeout : ProbeTimeout, stop))
        {
            answers.Add(answer);
            // A return does not wait for the slowest replica.
            foreach (NodeRecord node in nodes.Where(node => Tally([answer], node.Name) == NodeReach.Reached))
                health.Probed(node, isReached: true);
        }

        foreach (NodeRecord node in nodes.Where(node => Tally(answers, node.Name) == NodeReach.Unreachable))
            health.Probed(node, isReached: false);
    }

    private NodeReach Tally(List<ConnectResponse> answers, string node) =>
        ProbeTally.Of(answers.Select(answer => VoteOf(answer, node)), replica.Status.Membership.Quorum);

    private static NodeReach VoteOf(ConnectResponse answer, string node)
    {
        if (answer.Reached.Contains(node))
            return NodeReach.Reached;
        return answer.Unreachable.Contains(node) ? NodeReach.Unreachable : NodeReach.Unknown;
    }
}
