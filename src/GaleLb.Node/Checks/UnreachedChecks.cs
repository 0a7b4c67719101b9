using System.Collections.Concurrent;
using System.Collections.Immutable;
using GaleLb.Checks;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Checks;

/// <summary>
/// Lets a check with <see cref="PortTarget.MayBeUnreachable"/> pass until it has reached its server. From then on, all its results count.
/// </summary>
internal sealed class UnreachedChecks
{
    /// <summary>A check that passes on silence also does so once if this process stalls.</summary>
    private const int SilentPassesMin = 3;

    /// <summary>By target without a service: the answers in a row, and the reason if the last check had none.</summary>
    private readonly ConcurrentDictionary<PortTarget, (int Answers, string? Reason)> _results = [];
    private ImmutableArray<PortTarget> _targets = [];

    /// <summary>The services that pass without a result. Thread-safe.</summary>
    public IEnumerable<HostFault> Faults =>
        from target in _targets
        let reason = ReasonOf(target)
        where reason is not null
        select new HostFault { Service = target.Service, Kind = HostFaultKind.CheckUnreached, Detail = reason };

    /// <summary>Forgets the results of all other targets.</summary>
    public void Use(ImmutableArray<PortTarget> targets)
    {
        _targets = targets;
        foreach (PortTarget former in _results.Keys.Except(targets.Select(target => target.Shared)))
            _results.TryRemove(former, out _);
    }

    /// <summary>Whether the last result of a target did not count.</summary>
    public bool Contains(PortTarget target) => ReasonOf(target) is not null;

    /// <summary>Returns the result that counts.</summary>
    public CheckResult Take(PortTarget target, CheckResult result)
    {
        if (target.IsDefaultUdp && result.Outcome == CheckOutcome.Unreached)
            return CheckResult.Passed;
        int answers = _results.GetValueOrDefault(target.Shared).Answers;
        int needed = new CheckTarget(target.Check, target.EndPoint).PassesOnSilence ? SilentPassesMin : 1;
        if (!target.MayBeUnreachable || answers >= needed)
            return result;
        _results[target.Shared] = result.LacksAnswer ? (0, result.Detail) : (answers + 1, null);
        return result.LacksAnswer ? CheckResult.Passed : result;
    }

    private string? ReasonOf(PortTarget target) => _results.GetValueOrDefault(target.Shared).Reason;
}
