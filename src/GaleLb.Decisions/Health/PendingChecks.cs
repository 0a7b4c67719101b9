using System.Collections.Immutable;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Rules;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Health;

/// <summary>
/// Collects the first results of the checks of new and changed services, and decides when a held change gets another attempt.
/// </summary>
internal sealed class PendingChecks(LeaderView view)
{
    /// <summary>
    /// A node that does not say which checks its results are for learns of a change within an interval. Then it gets this time for them.
    /// </summary>
    private static readonly TimeSpan UnnamedChecksTime = TimeSpan.FromSeconds(3);

    /// <summary>
    /// The limits of the delay between attempts. The former check removes no node during an attempt, so attempts that fail become rarer.
    /// </summary>
    private static readonly TimeSpan RetryDelayMin = TimeSpan.FromSeconds(1), RetryDelayMax = TimeSpan.FromSeconds(30);

    /// <summary>The services with a <see cref="ServiceRecord.Pending"/> check.</summary>
    private List<AwaitedCheck> _awaited = [];

    /// <summary>The index of the last change of any check.</summary>
    public ulong ChecksIndex { get; private set; }

    public void Clear() => _awaited = [];

    /// <summary>Lets results that were not committed be proposed again at once.</summary>
    public void Lost(ServiceChecked results)
    {
        if (_awaited.Find(awaited => awaited.Service == results.Service) is { } lost)
            lost.InFlight = null;
    }

    /// <summary>Lists the pending checks of a state before the view follows it. Returns true if other results count now.</summary>
    public bool Follow(ClusterState state, TimeSpan now)
    {
        if (ReferenceEquals(view.State.Services, state.Services))
            return false;
        List<AwaitedCheck> before = _awaited;
        ChecksIndex = state.FindChecksIndex().Value;
        _awaited = [.. state.Services.Values.Where(service => service.Pending is not null).Select(Continue)];
        return !before.SequenceEqual(_awaited);

        AwaitedCheck Continue(ServiceRecord service)
        {
            AwaitedCheck? known = before.Find(awaited => awaited.Service == service.Name);
            if (known?.Change == service.CheckChange)
                return known;
            int retries = (known?.Retries ?? 0) + (service.IsHeld ? 0 : 1);
            return new AwaitedCheck(service.Name, service.CheckChange, now) { Retries = service.HasFailedChange ? retries : 0 };
        }
    }

    /// <summary>
    /// Returns the last heartbeat as far as it counts. A service keeps its nodes while its changed check is pending, because it still
    /// forwards as before. The result of a former check brings no node into a ring.
    /// </summary>
    public Heartbeat? Counted(NodeInstance process, NodeRecord record)
    {
        if (process.Last is not { } last || (_awaited.Count == 0 && !(last.ChecksIndex < ChecksIndex)))
            return process.Last;
        string[] frozen =
        [
            .. view.State.ServicesOf(record)
                .Where(s => MayBeOfPendingCheck(last, s) || (last.ChecksIndex < s.CheckChange.Value && !IsIn(s.Name)))
                .Select(s => s.Name),
        ];
        bool isServing = last.Status == ServingStatus.Serving;
        if (frozen.Length == 0 || (!isServing && !frozen.Any(IsUsed)))
            return last;
        IEnumerable<string> failing = isServing ? last.NotServing : view.State.ServicesOf(record).Select(service => service.Name);
        IEnumerable<string> frozenAsFailing = frozen.Where(service => !IsUsed(service) || !record.Passes(service));
        return last with
        {
            Status = ServingStatus.Serving,
            NotServing = NodeDescription.Canonical(
                [.. failing.Except(frozen), .. frozenAsFailing]),
            Draining = [.. last.Draining.Except(frozen), .. record.DrainRequests.Intersect(frozen)],
        };

        bool IsIn(string service) => record.Phase == NodePhase.Routable && record.Passes(service);

        bool IsUsed(string service) =>
            record.Phase == NodePhase.Routable && (record.Passes(service) || record.DrainRequests.Contains(service));
    }

    private bool MayBeOfPendingCheck(Heartbeat result, ServiceRecord service)
    {
        if (!service.IsHeld)
            return service.Pending is { IsNew: false };
        return result.ChecksIndex is { } index
            ? index < service.CheckChange.Value
            : !_awaited.Exists(awaited => awaited.Service == service.Name && awaited.CountsUnnamed);
    }

    public void Propose(ImmutableArray<Command>.Builder commands, TimeSpan now)
    {
        foreach (AwaitedCheck awaited in _awaited)
        {
            if (now < awaited.InFlight?.RetryAt || DecideCheck(awaited, now) is not { } command)
                continue;
            awaited.InFlight = InFlight.After(awaited.InFlight, awaited.Change, now);
            commands.Add(command);
        }
    }

    private Command? DecideCheck(AwaitedCheck awaited, TimeSpan now)
    {
        if (view.State.Services[awaited.Service] is { IsHeld: true } held)
            return DecideRetry(awaited, held, now);
        return FindPassed(awaited, now) is { } passed ? new ServiceChecked(awaited.Service, awaited.Change, passed) : null;
    }

    /// <summary>
    /// Returns the nodes that pass the check; null while results are missing. Otherwise the first node with a result would get all
    /// connections. After twice checks_timeout, one node that can take them is enough. The first choice of the scheduler first may last,
    /// so it waits longer, by the time that the check may take.
    /// </summary>
    private ImmutableArray<NodeIndex>? FindPassed(AwaitedCheck awaited, TimeSpan now)
    {
        ServiceRecord service = view.State.Services[awaited.Service];
        TimeSpan waited = now - awaited.Since;
        bool choosesWriter = service.AwaitsFirstChoice;
        if (choosesWriter && waited < view.Timeout && view.State.SourcesOf(service.Definition.Group).Any(HasNoNode))
            return null;
        ServiceCheck? check = service.Definition.CheckIn(view.State.StateVersion);
        TimeSpan checkTime = TimeSpan.FromMilliseconds(check is null ? 0 : check.Rise * check.TimeoutMs);
        bool isLate = waited >= view.Timeout + view.Timeout + (choosesWriter ? checkTime : TimeSpan.Zero);
        bool takesUnnamed = waited >= view.Interval + UnnamedChecksTime;
        bool isComplete = true, isServed = false;
        List<NodeIndex> passed = [];
        foreach (NodeRecord node in view.State.Nodes.Values.Where(service.Definition.Includes))
        {
            if (node.Place is null || view.ProcessOf(node) is not { IsLeaving: false } process)
                continue;
            if (view.IsSilent(process, now))
            {
                // A guard keeps it, because the fault may be that of this leader. A static node is silent until its first checks end.
                isComplete &= !node.InRing && !(choosesWriter && node is { IsStatic: true, Phase: NodePhase.Probing });
            }
            else if (process.Last is not { } last || (last.ChecksIndex is { } index ? index < awaited.Change.Value : !takesUnnamed))
            {
                isComplete = false;
            }
            else if (IsPassed(last, node, service.Name))
            {
                passed.Add(node.Place.Index);
                isServed |= node.InRing;
                // The node may be the only one that passes the changed check. It must be back before the others leave.
                isComplete &= service.Pending!.IsNew || node.Phase is not (NodePhase.Down or NodePhase.Probing);
                isComplete &= !service.SwitchesOnlyNodes || !node.SecondNotServing.Contains(service.Name);
            }

            if (!isComplete && !isLate)
                return null;
        }

        // The former check must not pause for ever because a result is missing.
        bool givesUp = service.Pending!.Former is not null && waited >= view.Timeout + view.Timeout + UnnamedChecksTime + checkTime;
        return isComplete || isServed || givesUp ? [.. passed] : null;
    }

    private bool HasNoNode(NodeSource source) => !view.State.Nodes.Values.Any(
        node => node.Name.StartsWith(source.Name, StringComparison.Ordinal)
            && node.Definition is { } definition && source.Owns(definition));

    /// <summary>
    /// Whether a node passes the check of a service. A node that asks for a drain works. It stays until the next decision about it, in case
    /// all nodes ask.
    /// </summary>
    private static bool IsPassed(Heartbeat last, NodeRecord node, string service)
    {
        if (last.Status != ServingStatus.Serving)
            return false;
        if (!last.NotServing.Contains(service))
            return true;
        return last.Draining.Contains(service) && node.Passes(service);
    }

    private RetryCheck? DecideRetry(AwaitedCheck awaited, ServiceRecord service, TimeSpan now)
    {
        if (!awaited.CountsUnnamed && now - awaited.Since >= view.Interval + UnnamedChecksTime)
        {
            awaited.CountsUnnamed = true;
            foreach (NodeRecord node in view.State.Nodes.Values.Where(service.Includes))
                view.Enqueue(view[node.Name]);
        }

        long delay = Math.Min(RetryDelayMin.Ticks << Math.Min(awaited.Retries, 8), RetryDelayMax.Ticks);
        if ((now - awaited.Since).Ticks < (service.HasUsableNodes ? delay : RetryDelayMin.Ticks))
            return null;
        return HeldChangeRules.Deciding(service, view.State).Any(node => MayPass(awaited, service, node, now))
            ? new RetryCheck(service.Name, awaited.Change, Force: false)
            : null;
    }

    /// <summary>Whether a node that could get connections passes the trial, or cannot run one.</summary>
    private bool MayPass(AwaitedCheck awaited, ServiceRecord service, NodeRecord node, TimeSpan now)
    {
        bool isWanted = node is { Draining: false, EffectiveWeight: > 0, Phase: not NodePhase.Blacklisted };
        if (!isWanted || service.WeightOf(node) == 0)
            return false;
        if (view.ProcessOf(node) is not { Last: { } last, IsLeaving: false } process || view.IsSilent(process, now))
            return false;
        return !MayBeOfPendingCheck(last, service) && (last.PassedTrials?.Contains(service.Name) ?? awaited.CountsUnnamed);
    }

    /// <param name="since">When this leader first saw the change.</param>
    private sealed class AwaitedCheck(string service, LogIndex change, TimeSpan since)
    {
        public string Service => service;
        public LogIndex Change => change;
        public TimeSpan Since => since;
        public InFlight? InFlight { get; set; }

        /// <summary>How often this leader has retried the change.</summary>
        public int Retries { get; init; }

        /// <summary>Of a held change: whether nodes that do not name their checks have had the time to run the former one.</summary>
        public bool CountsUnnamed { get; set; }
    }
}
