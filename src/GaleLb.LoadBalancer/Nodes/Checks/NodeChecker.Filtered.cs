using GaleLb.Checks;

namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <content>Lets fallback ports decide while a firewall hides an optional health port on all nodes of a service.</content>
internal sealed partial class NodeChecker
{
    /// <summary>By service with an optional health port: until when an answer or a refusal of any node shows that it is open.</summary>
    private readonly Dictionary<string, TimeSpan> _portOpenUntil = new(StringComparer.Ordinal);

    private static TimeSpan CycleOf(CheckedService service) =>
        TimeSpan.FromMilliseconds(Math.Max(service.Check.IntervalMs * 3 / 2, service.Check.TimeoutMs));

    private bool IsFiltered(CheckedService service, CheckResult result)
    {
        if (!service.Check.PortOptional || result.Outcome != CheckOutcome.Unreached)
            return false;
        lock (_gate)
            return Now >= _portOpenUntil.GetValueOrDefault(service.Service);
    }

    private void NoteOpenPort(CheckedService service, CheckResult? result)
    {
        if (service.Check.PortOptional && result is { Outcome: not CheckOutcome.Unreached } && !environment.IsOwn(service.Target.Address))
            _portOpenUntil[service.Service] = Now + CycleOf(service);
    }

    /// <summary>Returns the result that counts while a firewall hides the health port.</summary>
    /// <remarks>A service without a fallback port goes by those of the node's other services. Silence alone passes no node.</remarks>
    private CheckResult JudgeFiltered(CheckedNode node, CheckedService service, CheckResult silence, CheckResult? handshake)
    {
        if (handshake is { Outcome: not CheckOutcome.Unreached })
            node.AliveUntil = Now + (2 * CycleOf(service));
        CheckResult passed = CheckResult.Passed with { IsRefusal = true };
        return handshake switch
        {
            { Outcome: CheckOutcome.Passed } => passed,
            { IsRefusal: true } refusal => refusal with { Outcome = CheckOutcome.Draining },
            null when service.Check.FallbackPort == 0 && Now < node.AliveUntil => passed,
            _ => silence,
        };
    }
}
