using System.Collections.Immutable;
using System.Net;
using GaleLb.Api;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Planning;

/// <summary>What the plan needs to know beside the cluster and its addresses.</summary>
/// <param name="Segment">The networks that replicas reach without a router.</param>
/// <param name="Nodes">The names of the nodes that GaleLB has in the group.</param>
/// <param name="Unsettled">The Services whose status has got the ipMode VIP so recently that kube-proxy may not know it.</param>
internal sealed record PlanFacts(
    IReadOnlyList<IPNetwork> Segment, IReadOnlySet<string> Nodes, IReadOnlySet<ObjectKey> Unsettled, Rejections Rejections,
    KeptState Kept)
{
    /// <summary>By name, the services that GaleLB has in the group.</summary>
    public IReadOnlyDictionary<string, ServiceDocument> Present { get; init; } = ImmutableDictionary<string, ServiceDocument>.Empty;
}

/// <summary>What GaleLB is to have for a cluster. It is a pure function of the cluster and of the answers of GaleLB.</summary>
internal sealed record GroupPlan(GroupRequest Group, ImmutableArray<ServicePlan> Services)
{
    /// <param name="admitted">The result of <see cref="Admission"/>.</param>
    public static GroupPlan Of(
        KubeOptions options, ClusterSnapshot cluster, IEnumerable<DesiredService> admitted, AddressClaims claims, PlanFacts facts)
    {
        Workers workers = new(cluster.Nodes.Values, options, facts);
        ServicePlanner planner = new(options, workers, cluster.Slices.Values.ToLookup(slice => slice.Owner), facts);
        (DesiredService Desired, ImmutableArray<IPAddress> Addresses)[] claimed = [.. admitted.Select(claims.Of)];
        ServicePlan[] plans = [.. claimed.Select(one => planner.Plan(one.Desired, one.Addresses, long.MaxValue))];
        long[] costs = [.. plans.Select(plan => plan.Services.Sum(ListBudget.CostOf))];
        long share = ListBudget.FindShare(costs);
        for (int i = 0; i < plans.Length; i++)
        {
            if (costs[i] > share)
                plans[i] = planner.Plan(claimed[i].Desired, claimed[i].Addresses, share / plans[i].Services.Length);
            plans[i] = AddNotice(KeepPublished(plans[i], claimed[i].Desired), claimed[i].Desired.Notice);
            // Only the replicas write the PROXY header that the pods expect.
            plans[i] = plans[i] with { PrefersVip = options.PrefersVip && !claimed[i].Desired.Annotations.ProxyProtocol };
        }

        IEnumerable<ServiceRequest> kept = facts.Kept.Services.SelectMany(services => services);
        // Nodes are defined before a Service needs them, so that the first one does not wait for them.
        return new GroupPlan(
            new GroupRequest(
                [.. plans.SelectMany(plan => plan.Services).Concat(kept).OrderBy(service => service.Name, StringComparer.Ordinal)],
                [.. workers.All.Select(worker => worker.Request)]),
            [.. plans]);
    }

    /// <summary>An address stays in the status until another one replaces it, even if GaleLB cannot serve it.</summary>
    private static ServicePlan KeepPublished(ServicePlan plan, DesiredService desired)
    {
        bool hasNoFreePort = desired is { Ports.IsEmpty: true, Fault.Reason: Reason.PortInUse };
        IEnumerable<Placement> taken = desired.Placements.Where(one => one.Home is null || hasNoFreePort);
        plan = plan with { Taken = [.. taken.Select(one => one.Current).OfType<IPAddress>()] };
        IPAddress[] unserved = [.. desired.Published.Where(address => desired.Families.Contains(address.AddressFamily)
            && plan.Addresses.All(other => other.AddressFamily != address.AddressFamily))];
        if (unserved.Length == 0)
            return plan;
        return plan with
        {
            Addresses = [.. plan.Addresses.Concat(unserved).OrderBy(address => desired.Families.IndexOf(address.AddressFamily))],
            WantsVip = plan.Addresses.IsEmpty ? plan.Service.Status.LoadBalancer.Ingress.Any(one => one.IpMode != "Proxy") : plan.WantsVip,
        };
    }

    private static ServicePlan AddNotice(ServicePlan plan, string? notice)
    {
        Reason reason = plan.Verdict.Reason == Reason.Served ? Reason.AddressKept : plan.Verdict.Reason;
        return notice is null || reason == Reason.InvalidAnnotation || plan.Verdict.Message.Contains(notice, StringComparison.Ordinal)
            ? plan : plan with { Verdict = new Verdict(reason, $"{notice} {plan.Verdict.Message}") };
    }
}
