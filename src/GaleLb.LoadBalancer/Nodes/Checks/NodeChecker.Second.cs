using System.Collections.Immutable;
using System.Net;
using GaleLb.Checks;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <content>Repeats the checks at the second addresses of nodes. The results decide only about the clients of that IP version.</content>
internal sealed partial class NodeChecker
{
    /// <summary>An address that is silent while the first one answers may be filtered, so a failover waits only so long for it.</summary>
    private const long SilentSecondMs = 200;

    /// <summary>
    /// Checks the second address before a service returns at the first, so that both return in one report. Its regular checks can be late
    /// or one pass behind, and a new writer would refuse the clients of that IP version meanwhile.
    /// </summary>
    /// <param name="result">The result at the first address, which these services have yet to take.</param>
    private Task CatchUpSecondAsync(CheckedNode node, CheckedService[] services, CheckResult result)
    {
        if (node.AtSecond.IsEmpty || result.Outcome != CheckOutcome.Passed)
            return Task.CompletedTask;
        lock (_gate)
        {
            HashSet<string> returning = [.. services.Where(s => s is { IsTrial: false, NeedsOnePass: true }).Select(s => s.Service)];
            IEnumerable<CheckedService> behind = node.AtSecond.Where(s => s.State != CheckOutcome.Passed && returning.Contains(s.Service));
            bool hasAnswered = Array.Exists(services, IsReached);
            return Task.WhenAll(behind.GroupBy(s => s.Request).Select(equal => RecheckSecondAsync(node, [.. equal], hasAnswered)));
        }
    }

    /// <summary>Checks the second address out of turn.</summary>
    /// <remarks>One pass is enough, because the first address has shown that the server is stable.</remarks>
    private async Task RecheckSecondAsync(CheckedNode node, CheckedService[] services, bool hasFirstAnswered)
    {
        (CheckTarget target, TimeSpan begun) = (services[0].Request, Now);
        if (!isAllowed(target.EndPoint.Address))
            return;
        if (hasFirstAnswered && !IsReached(services[0]) && !target.PassesOnSilence)
            target = target with { Check = target.Check with { TimeoutMs = Math.Min(target.Check.TimeoutMs, SilentSecondMs) } };
        CheckResult result;
        try
        {
            result = await (target.PassesOnSilence ? RunAsync(node, target, services) : RunAsync(target));
        }
        catch (Exception error)
        {
            // This kernel may lack the IP version. The pass at the first address must count all the same.
            LogCouldNotRun(error, services[0], target);
            return;
        }

        lock (_gate)
        {
            foreach (CheckedService service in services.Where(s => s.State != CheckOutcome.Passed && WorksAtSecond(node, s, result)))
            {
                service.Pass(begun);
                LogChange($"{node.Record.Name} at {service.Target.Address}", [service], result);
                ReportBy(node, TimeSpan.Zero);
            }
        }
    }

    private static SecondReport? ReportOfSecond(CheckedNode node) => node.Record.SecondPlace is { } second
        ? new(second.Address, [.. node.AtSecond.Where(s => FailsAtSecond(node, s)).Select(s => s.Service)])
        : null;

    private static ImmutableArray<string> SilentAtSecond(CheckedNode node) =>
        [.. node.AtSecond.Where(s => s.IsSilent || (s.Last is null && FailsAtSecond(node, s))).Select(s => s.Service)];

    /// <summary>A service without a result stays as the cluster has it.</summary>
    private static bool FailsAtSecond(CheckedNode node, CheckedService service) =>
        service.State is { } state ? state == CheckOutcome.Failed : node.Record.SecondNotServing.Contains(service.Service);

    /// <summary>Returns the checks for the ports that clients use. The first address alone decides about a change of them.</summary>
    private ImmutableArray<CheckedService> PlanSecond(CheckedNode node, ServiceRecord[] own)
    {
        if (node.Record is not { SecondPlace.Address: var address, ForwardedPort: var port })
            return [];
        Dictionary<string, CheckedService> running = node.AtSecond.ToDictionary(service => service.Service);
        ILookup<string, TimeSpan> turns = node.Services.ToLookup(service => service.Service, service => service.Turn.NextAt);
        ServiceDefinition[] withHeader = [.. own.Select(service => service.Forwarded).Where(service => service.ProxyProtocol)];
        uint version = _followed.StateVersion;
        return [.. own.Where(s => s.UsesSecond(address) && s.Forwarded.CheckIn(version) is not null).Select(Plan)];

        CheckedService Plan(ServiceRecord record)
        {
            ServiceDefinition service = record.Forwarded;
            ServiceCheck check = service.CheckIn(version)!;
            IPEndPoint target = new(address, check.Port != 0 ? check.Port : service.PortOn(port));
            CheckedService next = new(service.Name, check, target, state: null)
            {
                ExpectsHeader = withHeader.Any(sender => sender.ExpectsHeaderAt(target.Port, port)),
                Role = PlannedCheck.RoleOf(record, service, version),
                UdpPort = new(isInUse: !node.Record.SecondNotServing.Contains(service.Name)),
            };
            next.Use(service, isTrial: false);
            next.Turn.MoveTo(turns[service.Name].FirstOrDefault());
            CheckedService? known = running.GetValueOrDefault(service.Name);
            return known is not null && (known.Check, known.Request, known.Role) == (check, next.Request, next.Role) ? known : next;
        }
    }

    private void FinishAtSecond(CheckedNode node, CheckedService[] services, CheckResult result, CheckStart begun, CancellationToken stop)
    {
        lock (_gate)
        {
            bool counts = !stop.IsCancellationRequested && Counts(result, begun, services);
            int silent = CountSilent(services);
            bool hasChanged = counts && Array.FindAll(services, service => TakeAtSecond(node, service, result, begun.At)).Length > 0;
            if (counts)
                Pace(services);
            if (hasChanged || silent != CountSilent(services))
                ReportChange(node);
            Release(node, services);
        }
    }

    /// <summary>Whether a result counts as a pass. The first address alone decides about drains and fallbacks.</summary>
    private static bool WorksAtSecond(CheckedNode node, CheckedService service, CheckResult result)
    {
        bool fallsBack = result.IsRefusal && service.Check.HasFallback
            && node.Services.Any(first => first.Service == service.Service && first.Last is { IsRefusal: true });
        // A database that turns the check away has answered at this address.
        bool isBlocked = result.Login is LoginOutcome.Full or LoginOutcome.Refused;
        return fallsBack || isBlocked || result.Outcome is CheckOutcome.Passed or CheckOutcome.Draining;
    }

    /// <summary>Counts a result at the second address. Returns whether the state has changed.</summary>
    private bool TakeAtSecond(CheckedNode node, CheckedService service, CheckResult result, TimeSpan begun)
    {
        if (begun <= service.OutdatedUntil)
            return false;
        CheckOutcome? before = service.State;
        CheckResult counted = WorksAtSecond(node, service, result) ? result with { Outcome = CheckOutcome.Passed } : result;
        service.Take(counted, isStarting: false, begun, Now);
        if (WasCutOffSince(begun))
            DiscardAtSecond(node, service);
        service.HurryFirstVerdict(Now);
        if (before != service.State)
            LogChange($"{node.Record.Name} at {service.Target.Address}", [service], result);
        return before != service.State;
    }
}
