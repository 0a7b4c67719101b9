using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Problems;
using GaleLb.Rpc.V1;

namespace GaleLb.LoadBalancer.Findings.Configuration;

/// <summary>Finds groups whose controller has reported before, and of which no instance works now. Not thread-safe.</summary>
/// <param name="withoutLeader">Returns for how long this replica has had no leader.</param>
internal sealed class ControllerFindings(ControllerReports reports, Func<TimeSpan> withoutLeader)
{
    public static readonly TimeSpan Delay = FindingCode.KindOf(FindingCode.ControllerSilent).After;

    public IEnumerable<Finding> Read()
    {
        Dictionary<string, ControllerReport> groups = reports.Survey();
        // A replica that is cut off does not hear of the instances beside the others.
        bool hearsAll = reports.AreTakenByAll && withoutLeader() < Delay / 2;
        return hearsAll ? groups.Where(g => !g.Value.Follows).Select(g => Describe(g.Key, g.Value.Problem)) : [];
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
