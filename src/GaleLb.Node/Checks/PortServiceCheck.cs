using System.Collections.Immutable;
using GaleLb.Checks;
using GaleLb.DataPlane;
using GaleLb.Node.Heartbeats;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Checks;

/// <summary>Passes if the checks of all ports do. If only some do, the report names the services of the others.</summary>
/// <param name="proxyPorts">Ports whose servers expect a PROXY protocol header.</param>
internal sealed class PortServiceCheck(ImmutableArray<PortTarget> targets, CheckRunner runner, ImmutableArray<PortRange> proxyPorts)
    : IServiceCheck
{
    private CheckResult?[]? _last;

    /// <summary>Null if each round waits for all its checks.</summary>
    public SlowChecks? Slow { get; init; }

    public UnreachedChecks Unreached { get; init; } = new();

    public async Task<ServiceReport> CheckAsync(CancellationToken cancellationToken)
    {
        PortTarget[] ports = [.. targets.Select(target => target.Shared).Distinct()];
        if (Slow is null)
        {
            CheckResult[] all = await Task.WhenAll(ports.Select(port => runner.RunAsync(TargetOf(port), cancellationToken)));
            all = [.. ports.Zip(all, Unreached.Take)];
            return ReportOf(ports, all) with { Answers = AnswersOf(ports, [.. all.Cast<CheckResult?>()]) };
        }

        CheckResult?[] results = await Slow.RunAsync([.. ports.Select(TargetOf)], cancellationToken);
        results = [.. ports.Zip(results, (port, result) => result is { } ended ? Unreached.Take(port, ended) : result)];
        _last = [.. results.Zip(_last ?? results, (result, last) => result ?? last)];
        return ReportOf(ports, [.. _last.Select(result => result ?? CheckResult.Passed)]) with
        {
            Answers = AnswersOf(ports, _last),
            Unfinished = ServicesAt([.. ports.Where((_, i) => results[i] is null)]),
            Awaited = ServicesAt([.. ports.Where((_, i) => _last[i] is null)]),
        };
    }

    private ServiceReport ReportOf(PortTarget[] ports, CheckResult[] results)
    {
        HashSet<PortTarget> failed = [.. ports.Where((_, i) => results[i].Outcome != CheckOutcome.Passed)];
        HashSet<PortTarget> draining = [.. ports.Where((_, i) => results[i].Outcome == CheckOutcome.Draining)];
        if (failed.Count == 0)
            return ServiceReport.Serving;
        string detail = string.Join("; ", results.Where(result => result.Outcome != CheckOutcome.Passed).Select(result => result.Detail));
        // Nothing shows that the server of such a port runs, so its service follows the other checks.
        int unproven = ports.Count(port => port.IsDefaultUdp && Unreached.Contains(port));
        ServiceReport report = failed.Count - draining.Count == ports.Length - unproven
            ? new ServiceReport(ServingStatus.NotServing, [], detail)
            : new ServiceReport(ServingStatus.Serving, ServicesAt(failed), detail) { Draining = ServicesAt(draining) };
        return report with
        {
            MayBeOtherRole = Array.Exists(results, one => one.MayBeOtherRole),
            HasWrongAnswer = Array.Exists(results, one => one.HasWrongAnswer),
        };
    }

    private ImmutableArray<(string, CheckResult)> AnswersOf(PortTarget[] ports, CheckResult?[] results)
    {
        ImmutableArray<(string, CheckResult)> answers = [];
        foreach (PortTarget target in targets.Where(target => target.Check.MayLogIn && !Unreached.Contains(target)))
        {
            if (results[Array.IndexOf(ports, target.Shared)] is { } result)
                answers = answers.Add((target.Service, result));
        }

        return answers;
    }

    private CheckTarget TargetOf(PortTarget port) => new(port.Check, port.EndPoint)
    {
        ExpectsHeader = proxyPorts.Any(ports => ports.Contains(port.EndPoint.Port)),
        AsksByTcp = port.AsksByTcp,
        IsDefaultUdp = port.IsDefaultUdp,
    };

    private ImmutableArray<string> ServicesAt(HashSet<PortTarget> ports) =>
        [.. targets.Where(target => ports.Contains(target.Shared)).Select(target => target.Service)];
}
