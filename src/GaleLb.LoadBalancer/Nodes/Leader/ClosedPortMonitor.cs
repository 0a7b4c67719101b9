using GaleLb.Consensus;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.V1;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes.Leader;

/// <summary>
/// Lets all replicas try the ports of failed nodes that are still in use. A port is closed if a majority finds it so, and no replica finds
/// it open. With fewer answers, the node counts as serving.
/// </summary>
internal sealed class ClosedPortMonitor(
    IReplica replica, SynchronizedHealthEvaluator health, ConnectSurvey survey, TimeProvider time, ILogger<ClosedPortMonitor> log)
    : PeriodicWork(FailedNodeMonitor.Interval, time, log, Work.Nodes)
{
    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        NodeRecord[] nodes = [.. health.FindPortsToProbe().Take(ConnectSurvey.NodesMax)];
        if (nodes.Length == 0)
            return;
        ConnectRequest request = new() { InUse = { nodes.Select(node => node.Name) } };
        ConnectResponse[] answers = await survey.AskAllAsync(request, FailedNodeMonitor.ProbeTimeout, stop).ToArrayAsync(stop);
        ILookup<string, ProbedPort> ports = answers.SelectMany(answer => answer.Ports).ToLookup(port => port.Node, StringComparer.Ordinal);
        int quorum = replica.Status.Membership.Quorum;
        foreach (NodeRecord node in nodes)
        {
            IEnumerable<string> closed = ports[node.Name].GroupBy(port => port.Service, port => port.IsOpen, StringComparer.Ordinal)
                .Where(votes => ProbeTally.Of(votes, quorum) == NodeReach.Unreachable).Select(votes => votes.Key);
            IEnumerable<bool> haveReached = answers.Select(answer => answer.Ports.Any(port => port.Node == node.Name && port.IsOpen));
            health.ProbedPorts(node, closed, ProbeTally.Of(haveReached, quorum));
        }
    }
}
