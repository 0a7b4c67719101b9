using GaleLb.Checks;
using GaleLb.LoadBalancer.Paths;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes.Checks;

// Checks a node that is down because clients could not connect.
internal sealed partial class NodeChecker
{
    private const long PortCheckMsMax = 60_000;

    /// <summary>The time from passed checks to the node's return in the log.</summary>
    private const long ReturnMs = 3_000;

    /// <summary>
    /// Lets the checks pass from the start. One at another port also needs the clients' port to be open. Otherwise the node would return
    /// and fail again at once, and be blacklisted within seconds.
    /// </summary>
    private void FailUnanswered(NodeRecord node, List<CheckedService> services, ServiceRecord[] own)
    {
        List<CheckedService> used =
            services.FindAll(service => service is { Last.Outcome: CheckOutcome.Passed, IsTrial: false, Weight: > 0 });
        services.ForEach(service => service.Fail(Now));
        Pace(services);
        if (used.Count > LifeDiagnosis.EndpointsMax)
            return;
        foreach (CheckedService service in used.Where(service => service.NewPort is null))
        {
            ServiceDefinition defined = own.First(record => record.Name == service.Service).Forwarded;
            CheckTarget? clientPort = PlannedCheck.FindClientPortCheck(defined, node, service.Target);
            service.PortTrial.AwaitClientPort(clientPort, until: Now + PortCheckTime(service.Check, defined));
        }
    }

    /// <summary>Returns how long a closed clients' port keeps a node out.</summary>
    /// <remarks>A firewall may refuse only the replicas' own addresses. Such a node must be back before its connections end.</remarks>
    private TimeSpan PortCheckTime(ServiceCheck check, ServiceDefinition defined)
    {
        long clusterMs = store.State.NodeHealth.FlowGraceMs;
        long waitMs = Math.Min(clusterMs / 2, PortCheckMsMax);
        long graceMs = defined.FlowGraceMs ?? clusterMs;
        bool fitsSlowChecks = graceMs > check.Rise * check.PeriodMsMax;
        long spareMs = graceMs - (check.Rise * (fitsSlowChecks ? check.PeriodMsMax : check.IntervalMs));
        // A shorter wait saves no connections that end before the checks can pass.
        if (spareMs > 0 && defined.Scheduler != Scheduler.First)
            waitMs = Math.Clamp(spareMs - ReturnMs, 0, waitMs);
        return TimeSpan.FromMilliseconds(waitMs);
    }
}
