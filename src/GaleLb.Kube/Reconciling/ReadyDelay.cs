using System.Net;
using GaleLb.Api;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;

namespace GaleLb.Kube.Reconciling;

/// <summary>The status that a Service is to have now.</summary>
internal sealed record Publication(Service Service, IReadOnlyList<Ingress> Ingress, Verdict Verdict)
{
    /// <summary>Whether it tells clients of an address or a readiness that they did not know.</summary>
    public bool IsPromise => Verdict.IsReady
        && (ServiceStatusPatch.FindCondition(Service)?.Status != "True" || !Service.Status.LoadBalancer.Ingress.SequenceEqual(Ingress));
}

/// <summary>Holds back the address and the condition of a Service until it answers, for a limited time.</summary>
/// <param name="probe">As <see cref="NodePortProbe.AnswersAsync"/>.</param>
internal sealed class ReadyDelay(Func<IReadOnlyList<IPEndPoint>, CancellationToken, Task<bool>> probe, TimeProvider time)
{
    /// <summary>kube-proxy changes its rules once a second at most, unless its minSyncPeriod says otherwise.</summary>
    public static readonly TimeSpan ProxyDelay = TimeSpan.FromMilliseconds(1200);

    /// <summary>After this time, a Service gets its address although it does not answer, and its condition says why.</summary>
    public static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(5);

    private static readonly Verdict Waiting = new(Reason.Pending, "GaleLB waits until the nodes answer.");

    private Dictionary<ObjectKey, Wait> _waits = [];
    private Dictionary<ObjectKey, long> _vipSince = [];

    /// <summary>Since when each Service lacks the ipMode VIP that it is to get. The API server may refuse that for good.</summary>
    private Dictionary<ObjectKey, long> _unpublishedSince = [];

    /// <summary>Whether time alone can change a result soon.</summary>
    public bool IsWaiting => _vipSince.Any(vip => IsRecent(vip.Value) && !IsStuck(vip.Key))
        || _waits.Values.Any(wait => time.GetElapsedTime(wait.Since) < WaitMax);

    /// <summary>As in <see cref="PlanFacts"/>.</summary>
    public IReadOnlySet<ObjectKey> Unsettled => _vipSince.Where(vip => IsRecent(vip.Value)).Select(vip => vip.Key).ToHashSet();

    public IReadOnlyList<Publication> Of(IReadOnlyList<ServicePlan> plans, BalancerView view, CancellationToken cancellation)
    {
        Dictionary<ObjectKey, Wait> former = _waits;
        _waits = [];
        _vipSince = _vipSince.Where(vip => IsRecent(vip.Value)).ToDictionary();
        _unpublishedSince = plans.Where(LacksVip).Select(plan => plan.Service.Metadata.Key)
            .ToDictionary(key => key, key => _unpublishedSince.GetValueOrDefault(key, time.GetTimestamp()));
        foreach (ObjectKey key in _unpublishedSince.Keys)
            _vipSince[key] = time.GetTimestamp();
        return [.. plans.Select(Publish)];

        Publication Publish(ServicePlan plan)
        {
            Publication publication = Of(plan, view, former.GetValueOrDefault(plan.Service.Metadata.Key), cancellation);
            return publication with { Verdict = plan.WithAdvice(publication.Verdict) };
        }
    }

    private static bool LacksVip(ServicePlan plan) =>
        plan is { WantsVip: true, Services.IsEmpty: false } && !plan.Service.Status.LoadBalancer.Ingress.SequenceEqual(plan.Ingress);

    private bool IsStuck(ObjectKey key) => _unpublishedSince.TryGetValue(key, out long since) && time.GetElapsedTime(since) >= WaitMax;

    private bool IsRecent(long timestamp) => time.GetElapsedTime(timestamp) < ProxyDelay;

    private Publication Of(ServicePlan plan, BalancerView view, Wait? wait, CancellationToken cancellation)
    {
        Service service = plan.Service;
        IReadOnlyList<Ingress> present = service.Status.LoadBalancer.Ingress, wanted = plan.Ingress;
        if (plan.Services.IsEmpty)
            return new Publication(service, wanted, plan.Verdict);
        if (plan.AwaitsStatus)
            return new Publication(service, wanted, plan.Verdict.IsReady ? Waiting : plan.Verdict);

        ServiceRequest? silent = plan.WithNodes.FirstOrDefault(s => view.Services.GetValueOrDefault(s.Name!) is not { Nodes: > 0 });
        bool isPublished = plan.WantsVip || wanted.All(one => present.Any(other => other.Ip == one.Ip));
        if (isPublished && silent is null)
            return new Publication(service, wanted, plan.Verdict);

        _waits[service.Metadata.Key] = wait ??= new Wait(time.GetTimestamp());
        TimeSpan waited = time.GetElapsedTime(wait.Since);
        if (waited >= WaitMax)
            return new Publication(service, wanted, silent is not null && plan.Verdict.IsReady ? NoAnswer(silent) : plan.Verdict);
        // The slices of a new Service follow it, so a lack of pods counts only after a while.
        if (!isPublished && (plan.NodePorts.IsEmpty ? waited >= ProxyDelay : Passes(wait, plan, cancellation)) && silent is null)
            return new Publication(service, wanted, plan.Verdict);
        // A Service stays ready while GaleLB checks the node that a pod has moved to.
        bool isReady = isPublished && ServiceStatusPatch.FindCondition(service)?.Status == "True";
        bool isProblem = plan.Verdict is { IsWarning: true, IsReady: false };
        return new Publication(service, isPublished ? wanted : present, isReady || isProblem ? plan.Verdict : Waiting);
    }

    private static Verdict NoAnswer(ServiceRequest service) => new(
        Reason.NoNodes,
        $"No node passes the health check at port {service.Check!.Port}. \"galectl services show {service.Name}\" has the answers.");

    private bool Passes(Wait wait, ServicePlan plan, CancellationToken cancellation)
    {
        if (wait.Probe is null or { IsCompletedSuccessfully: true, Result: false })
            wait.Probe = probe(plan.NodePorts, cancellation);
        return wait.Probe is { IsCompletedSuccessfully: true, Result: true };
    }

    private sealed class Wait(long since)
    {
        public long Since => since;
        public Task<bool>? Probe { get; set; }
    }
}
