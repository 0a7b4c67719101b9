using GaleLb.Consensus;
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
            IEnumerable<IGrouping<string, ProbedPort>> closed = ports[node.Name].GroupBy(port => port.Service, StringComparer.Ordinal)
                .Where(votes => votes.Count() >= quorum && !votes.Any(port => port.IsOpen));
            bool isReached = ports[node.Name].Any(port => port.IsOpen);
            health.ProbedPorts(node, closed.Select(votes => votes.Key), isReached || answers.Length >= quorum ? isReached : null);
        }
    }
}
