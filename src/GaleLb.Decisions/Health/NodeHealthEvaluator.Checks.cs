using System.Collections.Immutable;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Health;

// Collects the first results of the checks of new and changed services.
public sealed partial class NodeHealthEvaluator
{
    /// <summary>
    /// A node that does not say which checks its results are for learns of a change within an interval. Then it gets this time for them.
    /// </summary>
    private static readonly TimeSpan UnnamedChecksTime = TimeSpan.FromSeconds(3);

    /// <summary>The services with a <see cref="ServiceRecord.Pending"/> check.</summary>
    private List<AwaitedCheck> _awaited = [];
    private ulong _checksIndex;

    /// <summary>For <see cref="KeptVerdicts"/>, which verifies each item before it uses it.</summary>
    private readonly Dictionary<string, string> _passing = new(StringComparer.Ordinal);

    /// <summary>Updates the list of services with a pending check. Returns true if other results count now.</summary>
    private bool NoteChecks(ClusterState state, TimeSpan now)
    {
        if (ReferenceEquals(_state.Services, state.Services))
            return false;
        List<AwaitedCheck> before = _awaited;
        _checksIndex = state.FindChecksIndex().Value;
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
    private Heartbeat? Counted(NodeInstance process, NodeRecord record)
    {
        if (process.Last is not { } last || (_awaited.Count == 0 && !(last.ChecksIndex < _checksIndex)))
            return process.Last;
        string[] frozen =
        [
            .. _state.ServicesOf(record)
                .Where(s => MayBeOfPendingCheck(last, s) || (last.ChecksIndex < s.CheckChange.Value && !IsIn(s.Name)))
                .Select(s => s.Name),
        ];
        bool isServing = last.Status == ServingStatus.Serving;
        if (frozen.Length == 0 || (!isServing && !frozen.Any(IsUsed)))
            return last;
        IEnumerable<string> failing = isServing ? last.NotServing : _state.ServicesOf(record).Select(service => service.Name);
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

    /// <summary>
    /// Applies <see cref="KeptVerdicts"/> to a heartbeat. A result for a change that this leader does not know yet may be that of another
    /// check, and stays as it is.
    /// </summary>
    private Heartbeat WithKeptVerdicts(Heartbeat heartbeat, NodeRecord node, TimeSpan now)
    {
        bool isUnknown = heartbeat.ChecksIndex > _state.AppliedIndex.Value;
        return isUnknown ? heartbeat : new KeptVerdicts(_state, _passing, LastOf).Apply(heartbeat, node);

        Heartbeat? LastOf(NodeRecord other) =>
            _trackers[other.Name].Find(other.Instance) is { } process && !IsSilent(process, now) ? process.Last : null;
    }

    /// <summary>
    /// Keeps a node up whose machine answers, but which fails all its checks, if one of its services still wants it. The node then fails
    /// in each service that is not independent, as if it had a further one that passes.
    /// </summary>
    private Heartbeat FailByService(Heartbeat failed, NodeRecord node)
    {
        ServiceDefinition[] services = [.. _state.ServicesOf(node).Select(service => service.Definition)];
        // A drained server may stop without failing. Only a wrong answer shows that it runs again.
        bool hasStopped = (IsDrained(node) || node.DownReason == DownReason.Drained) && failed.MayBeOtherRole != true;
        if (!Array.Exists(services, service => Stays(service) || (service.KeepsFailedNodes && !hasStopped)))
            return failed;
        return failed with
        {
            Status = ServingStatus.Serving,
            NotServing = NodeDescription.Canonical([.. services.Where(service => !Stays(service)).Select(service => service.Name)]),
        };

        // A node with gale-node names the default checks that fail. With a check of its own, it runs none.
        bool Stays(ServiceDefinition service) => service.IsIndependent
            && !(node.IsStatic ? service.HasDefaultUdpCheckIn(_state.StateVersion) : failed.NotServing.Contains(service.Name));
    }

    private bool MayBeOfPendingCheck(Heartbeat result, ServiceRecord service)
    {
        if (!service.IsHeld)
            return service.Pending is { IsNew: false };
        return result.ChecksIndex is { } index
            ? index < service.CheckChange.Value
            : !_awaited.Exists(awaited => awaited.Service == service.Name && awaited.CountsUnnamed);
    }

    private void ProposeCheckResults(ImmutableArray<Command>.Builder commands, TimeSpan now)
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
        if (_state.Services[awaited.Service] is { IsHeld: true } held)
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
        ServiceRecord service = _state.Services[awaited.Service];
        TimeSpan waited = now - awaited.Since;
        bool choosesWriter = service.AwaitsFirstChoice;
        if (choosesWriter && waited < Timeout && _state.SourcesOf(service.Definition.Group).Any(HasNoNode))
            return null;
        ServiceCheck? check = service.Definition.CheckIn(_state.StateVersion);
        TimeSpan checkTime = TimeSpan.FromMilliseconds(check is null ? 0 : check.Rise * check.TimeoutMs);
        bool isLate = waited >= Timeout + Timeout + (choosesWriter ? checkTime : TimeSpan.Zero);
        bool takesUnnamed = waited >= Interval + UnnamedChecksTime;
        bool isComplete = true, isServed = false;
        List<NodeIndex> passed = [];
        foreach (NodeRecord node in _state.Nodes.Values.Where(service.Definition.Includes))
        {
            if (node.Place is null || _trackers.GetValueOrDefault(node.Name)?.Find(node.Instance) is not { IsLeaving: false } process)
                continue;
            if (IsSilent(process, now))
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
        bool givesUp = service.Pending!.Former is not null && waited >= Timeout + Timeout + UnnamedChecksTime + checkTime;
        return isComplete || isServed || givesUp ? [.. passed] : null;
    }

    private bool HasNoNode(NodeSource source) => !_state.Nodes.Values.Any(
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
