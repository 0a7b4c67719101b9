using System.Collections.Immutable;
using System.Net;
using GaleLb.Checks;
using GaleLb.LoadBalancer.Paths;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes;

// Checks a node that is down because clients could not connect.
internal sealed partial class NodeChecker
{
    /// <summary>A firewall may refuse only the replicas' own addresses. Such a node must be back before its connections end.</summary>
    private TimeSpan PortProbeTime => TimeSpan.FromMilliseconds(Math.Min(machine.State.NodeHealth.FlowGraceMs / 2, 60_000));

    /// <summary>
    /// Lets the checks pass from the start. One at another port also needs the clients' port to be open. Otherwise the node would return
    /// and fail again at once, and be blacklisted within seconds.
    /// </summary>
    private void FailUnanswered(NodeRecord node, List<CheckedService> services, ServiceRecord[] own)
    {
        List<CheckedService> used =
            services.FindAll(service => service is { Last.Outcome: CheckOutcome.Passed, IsTrial: false, Weight: > 0 });
        services.ForEach(service => service.Fail());
        if (used.Count > LifeDiagnosis.EndpointsMax)
            return;
        foreach (CheckedService service in used.Where(service => service.NewPort is null))
        {
            service.NewPortProbe = PlanPortProbe(node, own.First(record => record.Name == service.Service).Forwarded, service);
            service.PortProbeEndsAt = Now + PortProbeTime;
        }
    }

    /// <summary>Returns null if the check uses the clients' port, or if a refusal there says nothing.</summary>
    private static ProbeTarget? PlanPortProbe(NodeRecord node, ServiceDefinition defined, CheckedService service)
    {
        IPEndPoint port = new(service.Target.Address, defined.PortOn(node.ForwardedPort));
        bool mustAccept = defined is { Protocol: Protocol.Tcp, Forwarding: ForwardingMode.L4, IsRange: false, Probes: true };
        return mustAccept && !port.Equals(service.Target)
            ? new ProbeTarget(ServiceCheck.Default, port) { ExpectsHeader = defined.ProxyProtocol }
            : null;
    }

    private static void EndPortProbes(ImmutableArray<CheckedService> services, TimeSpan now)
    {
        foreach (CheckedService service in services)
        {
            if (now >= service.PortProbeEndsAt)
                (service.NewPortProbe, service.PortProbeEndsAt) = (null, null);
        }
    }
}
