using GaleLb.Api;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Findings.Configuration;

/// <summary>Finds groups whose controller has stopped working, and nodes that controllers report as silent. Not thread-safe.</summary>
/// <param name="withoutLeader">Returns for how long this replica has had no leader.</param>
internal sealed class ControllerFindings(ControllerReports reports, Func<ClusterState> readState, Func<TimeSpan> withoutLeader)
{
    public static readonly TimeSpan Delay = FindingCode.KindOf(FindingCode.ControllerSilent).After;

    public IEnumerable<Finding> Read()
    {
        Dictionary<string, ControllerReport> groups = reports.Survey();
        // A replica that is cut off does not hear of the instances beside the others.
        bool hearsAll = withoutLeader() < Delay / 2;
        IEnumerable<Finding> failed = hearsAll ? groups.Where(g => !g.Value.Follows).Select(g => Describe(g.Key, g.Value.Problem)) : [];
        return failed.Concat(groups.Select(g => FindSilentNodes(g.Key, g.Value, readState())).OfType<Finding>());
    }

    /// <summary>Leaves out the nodes that can get no clients. A dead machine is silent too, and has its own finding.</summary>
    private static Finding? FindSilentNodes(string group, ControllerReport report, ClusterState state)
    {
        IEnumerable<NodeRecord> silent = report.Nodes.Where(node => node.Value == ControllerRequest.Silent)
            .Select(node => state.FindNode(node.Key)).OfType<NodeRecord>();
        NodeRecord[] usable = [.. silent.Where(node => state.ServicesOf(node).Any(service => service.CanServe(node)))];
        if (usable.Length == 0)
            return null;
        string names = Finding.Some(usable.Select(node => node.Name).Order(StringComparer.Ordinal));
        bool getsClients = usable.Any(node => state.ServicesOf(node).Any(service => service.HasInRing(node)));
        string effect = getsClients ? "still go there, and may be sent to former pods" : "go there only as a last resort";
        return new Finding(FindingCode.KubeletSilent, $"Kubernetes does not hear from {names} (Ready=Unknown). New clients {effect}.")
        {
            Subject = group,
        };
    }

    private static Finding Describe(string group, string problem)
    {
        string cause = problem.Length == 0
            ? "No instance reports: start gale-kube, and check its token_file"
            : $"It reports: {problem.TrimEnd('.')}. Check the API server and the kubeconfig";
        return new Finding(
            FindingCode.ControllerSilent, $"No gale-kube follows the cluster of group {group}, so its services miss changes. {cause}.")
        {
            Subject = group,
            IsOfCluster = true,
        };
    }
}
