using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Rules;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Health;

// Decides when a held change gets another attempt.
public sealed partial class NodeHealthEvaluator
{
    /// <summary>
    /// The limits of the delay between attempts. The former check removes no node during an attempt, so attempts that fail become rarer.
    /// </summary>
    private static readonly TimeSpan RetryDelayMin = TimeSpan.FromSeconds(1), RetryDelayMax = TimeSpan.FromSeconds(30);

    private RetryCheck? DecideRetry(AwaitedCheck awaited, ServiceRecord service, TimeSpan now)
    {
        if (!awaited.CountsUnnamed && now - awaited.Since >= Interval + UnnamedChecksTime)
        {
            awaited.CountsUnnamed = true;
            foreach (NodeRecord node in _state.Nodes.Values.Where(service.Includes))
                Enqueue(_trackers[node.Name]);
        }

        long delay = Math.Min(RetryDelayMin.Ticks << Math.Min(awaited.Retries, 8), RetryDelayMax.Ticks);
        if ((now - awaited.Since).Ticks < (service.HasUsableNodes ? delay : RetryDelayMin.Ticks))
            return null;
        return HeldChangeRules.Deciding(service, _state).Any(node => MayPass(awaited, service, node, now))
            ? new RetryCheck(service.Name, awaited.Change, Force: false)
            : null;
    }

    /// <summary>Whether a node that could get connections passes the trial, or cannot run one.</summary>
    private bool MayPass(AwaitedCheck awaited, ServiceRecord service, NodeRecord node, TimeSpan now)
    {
        bool isWanted = node is { Draining: false, EffectiveWeight: > 0, Phase: not NodePhase.Blacklisted };
        if (!isWanted || service.WeightOf(node) == 0)
            return false;
        if (_trackers[node.Name].Find(node.Instance) is not { Last: { } last, IsLeaving: false } process || IsSilent(process, now))
            return false;
        return !MayBeOfPendingCheck(last, service) && (last.PassedTrials?.Contains(service.Name) ?? awaited.CountsUnnamed);
    }
}
