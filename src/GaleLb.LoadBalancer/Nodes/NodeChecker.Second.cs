using System.Collections.Immutable;
using System.Net;
using GaleLb.Checks;
using GaleLb.State.Forwarding;
using GaleLb.State.Health;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes;

/// <content>Repeats the checks at the second addresses of nodes. The results decide only about the clients of that IP version.</content>
internal sealed partial class NodeChecker
{
    private static readonly TimeSpan SecondResultTime = TimeSpan.FromMilliseconds(200);

    /// <summary>Whether these services have only begun to pass, and may do so at the second address in a moment.</summary>
    private static bool AwaitSecond(CheckedNode node, CheckedService[] changed) =>
        Array.TrueForAll(changed, service => service.State == CheckOutcome.Passed)
        && changed.Any(first => node.AtSecond.Any(s => s is { IsRunning: true, State: CheckOutcome.Failed } && s.Service == first.Service));

    /// <summary>Also a periodic report waits. Any other change is reported at once, and takes this one along.</summary>
    private void PostponeReport(CheckedNode node)
    {
        bool hasOtherChange = node.ReportAt == TimeSpan.Zero;
        node.ReportAt = hasOtherChange ? TimeSpan.Zero : Now + SecondResultTime;
        VisitBy(node, node.ReportAt);
    }

    /// <summary>A service without a result stays as the cluster has it.</summary>
    private static SecondReport? ReportOfSecond(CheckedNode node)
    {
        return node.Record.SecondPlace is { } second ? new(second.Address, [.. node.AtSecond.Where(Fails).Select(s => s.Service)]) : null;

        bool Fails(CheckedService service) =>
            service.State is { } state ? state == CheckOutcome.Failed : node.Record.SecondNotServing.Contains(service.Service);
    }

    /// <summary>Returns the checks for the ports that clients use. The first address alone decides about a change of them.</summary>
    private static ImmutableArray<CheckedService> FollowSecond(CheckedNode node, ServiceRecord[] own)
    {
        if (node.Record is not { SecondPlace.Address: var address, ForwardedPort: var port })
            return [];
        Dictionary<string, CheckedService> running = node.AtSecond.ToDictionary(service => service.Service);
        ILookup<string, TimeSpan> turns = node.Services.ToLookup(service => service.Service, service => service.NextAt);
        ServiceDefinition[] withHeader = [.. own.Select(service => service.Forwarded).Where(service => service.ProxyProtocol)];
        return [.. own.Where(s => s.UsesSecond(address) && s.Forwarded.EffectiveCheck is not null).Select(s => Plan(s.Forwarded))];

        CheckedService Plan(ServiceDefinition service)
        {
            ServiceCheck check = service.EffectiveCheck!;
            IPEndPoint target = new(address, check.Port != 0 ? check.Port : service.PortOn(port));
            CheckedService next = new(service.Name, check, target, state: null)
            {
                ExpectsHeader = withHeader.Any(sender => sender.ExpectsHeaderAt(target.Port, port)),
                IsTcp = service.Protocol == Protocol.Tcp,
                NextAt = turns[service.Name].FirstOrDefault(),
            };
            return running.GetValueOrDefault(service.Name) is { } same && (same.Check, same.Probe) == (check, next.Probe) ? same : next;
        }
    }

    private void FinishAtSecond(CheckedNode node, CheckedService[] services, CheckResult result, CheckStart begun, CancellationToken stop)
    {
        lock (_gate)
        {
            bool counts = !stop.IsCancellationRequested && Counts(result, begun, services);
            if (counts && Array.FindAll(services, service => TakeAtSecond(node, service, result, begun.At)).Length > 0)
                ReportChange(node);
            Release(node, services);
        }
    }

    /// <summary>Returns whether the state has changed. The first address alone decides about drains and fallbacks.</summary>
    private bool TakeAtSecond(CheckedNode node, CheckedService service, CheckResult result, TimeSpan begun)
    {
        bool fallsBack = result.IsRefusal && service.Check.HasFallback
            && node.Services.Any(first => first.Service == service.Service && first.Last is { IsRefusal: true });
        CheckOutcome? before = service.State;
        // A database that turns the check away has answered at this address.
        bool isBlocked = result.Login is LoginOutcome.Full or LoginOutcome.Refused;
        bool works = fallsBack || isBlocked || result.Outcome == CheckOutcome.Draining;
        service.Take(works ? result with { Outcome = CheckOutcome.Passed } : result, now: Now);
        if (WasCutOffSince(begun))
            DiscardAtSecond(node, service);
        if (service.State is null)
            service.NextAt = Now + AwaitedInterval;
        if (before != service.State)
            LogChange($"{node.Record.Name} at {service.Target.Address}", [service], result);
        return before != service.State;
    }
}
