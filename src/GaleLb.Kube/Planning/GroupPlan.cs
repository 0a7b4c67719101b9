using System.Collections.Immutable;
using System.Net;
using GaleLb.Api;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Planning;

/// <summary>What GaleLB is to have for a cluster. It is a pure function of the cluster and of the answers of GaleLB.</summary>
internal sealed record GroupPlan(GroupRequest Group, ImmutableArray<ServicePlan> Services)
{
    /// <param name="wishes">The result of <see cref="Admission"/>.</param>
    /// <param name="segment">As for <see cref="ServicePlanner"/>.</param>
    /// <param name="unsettled">As for <see cref="ServicePlanner"/>.</param>
    public static GroupPlan Of(
        KubeOptions options, ClusterSnapshot cluster, IEnumerable<ServiceWish> wishes, AddressClaims claims,
        IReadOnlyList<IPNetwork> segment, IReadOnlySet<ObjectKey> unsettled, Rejections rejections)
    {
        Workers workers = new(cluster.Nodes.Values, options, rejections);
        ServicePlanner planner = new(options, workers, new Pods(cluster.Slices.Values), segment, unsettled, rejections);
        ImmutableArray<ServicePlan> plans = [.. wishes.Select(claims.Of).Select(wish => planner.Plan(wish.Wish, wish.Addresses))];
        // Nodes are defined before a Service needs them, so that the first one does not wait for them.
        return new GroupPlan(
            new GroupRequest(
                [.. plans.SelectMany(plan => plan.Services).OrderBy(service => service.Name, StringComparer.Ordinal)],
                [.. workers.All.Select(worker => worker.Request)]),
            plans);
    }
}
