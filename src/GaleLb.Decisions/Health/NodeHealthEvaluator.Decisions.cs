using System.Collections.Immutable;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.Decisions.Health;

// Turns what is known about one node into a command. NodeHealthEvaluator.cs has the overview, and records the heartbeats.
public sealed partial class NodeHealthEvaluator
{
    /// <summary>Decides about one node and sets its next deadline.</summary>
    private Command? DecideNode(NodeHealthTracker tracker, LogTime logTimeNow, TimeSpan now)
    {
        if (!ReferenceEquals(_trackers.GetValueOrDefault(tracker.Name), tracker))
            return null;
        NodeRecord? record = _state.FindNode(tracker.Name);
        tracker.Record = record;
        tracker.RemoveRivalsSilentSince(now - Timeout, record?.Instance);
        if (record is null && tracker.Processes.Count == 0)
        {
            _trackers.Remove(tracker.Name);
            return null;
        }

        LogIndex seen = record?.LastChange ?? LogIndex.Zero;
        if (tracker.InFlight is { } inFlight && inFlight.Seen != seen)
            tracker.InFlight = null;
        if (tracker.InFlight is { } waiting && now < waiting.RetryAt)
        {
            tracker.IsSteady = false;
            _wheel.Schedule(tracker, waiting.RetryAt);
            return null;
        }

        Command? command = record is null ? DecideUnregistered(tracker, now) : DecideRegistered(tracker, record, logTimeNow, now);
        if (command is NodeDecision decision && decision.Node == tracker.Name)
            tracker.InFlight = InFlight.After(tracker.InFlight, seen, now);
        bool isHealthy = record is { Phase: NodePhase.Routable, IsSuspect: false, DrainRequests.IsEmpty: true };
        bool hasOneStableProcess =
            tracker.Processes is [{ Refusal: null } only] && only.PassesSinceNotServingChanged >= Settings.ChecksBeforeRouting;
        tracker.IsSteady = command is null && isHealthy && hasOneStableProcess;
        _wheel.Schedule(tracker, NextDeadline(tracker, record, logTimeNow, now));
        return command;
    }

    /// <summary>Decides about a node with a record: first whether its process leaves or is replaced, then by its phase.</summary>
    private Command? DecideRegistered(NodeHealthTracker tracker, NodeRecord record, LogTime logTimeNow, TimeSpan now)
    {
        NodeInstance process = tracker.Registered(record.Instance, now);
        if (process.IsLeaving && record.Phase is (NodePhase.Routable or NodePhase.Probing))
            return new NodeDown(record.Name, record.LastChange, DownReason.Leaving);
        if (DecideRivals(tracker, record, process, now) is { } takeover)
            return takeover;
        if (tracker.IsReached)
            process.NoteAnswered();
        bool silent = process.IsUnanswered || IsSilent(process, now);
        return record.Phase switch
        {
            NodePhase.Routable or NodePhase.Probing =>
                DecideUp(tracker, record, process, silent, logTimeNow, now) ?? DecideClosedPorts(tracker, record),
            NodePhase.Down => DecideDown(tracker, record, process, silent, logTimeNow, now),
            _ => (silent ? null : DecideBlacklisted(tracker, record, process, now)) ?? DecideFlows(record, logTimeNow),
        };
    }

    /// <summary>
    /// Keeps the record of a node that is blacklisted for failures up to date. Its address and services determine whether a service needs
    /// it and the blacklisting must end early.
    /// </summary>
    private Command? DecideBlacklisted(NodeHealthTracker tracker, NodeRecord record, NodeInstance process, TimeSpan now)
    {
        if (!process.IsServing || IsBanned(record))
            return null;
        return Describes(process, record) is false ? Claim(tracker, process, record.LastChange, now) : DecideServices(record, process);
    }

    /// <summary>Whether an operator has banned the node.</summary>
    private bool IsBanned(NodeRecord record) => _state.Blacklist.GetValueOrDefault(record.Name) is { Ordered: true };

    /// <summary>
    /// Decides about a routable or probing node. A failure goes before a changed description, and that before a promotion.
    /// </summary>
    private Command? DecideUp(
        NodeHealthTracker tracker, NodeRecord record, NodeInstance process, bool silent, LogTime logTimeNow, TimeSpan now)
    {
        if (silent || Counted(process, record) is { Status: not ServingStatus.Serving })
        {
            // A node that was put on probation without a heartbeat has not failed again.
            bool neverHeard = record.Phase == NodePhase.Probing && (process.Last is null || process.HeardAt <= tracker.ProbationAt);
            if (silent && neverHeard && record.IsStatic)
                return null; // The replicas have not finished its first checks.
            bool hasTimedOut = silent && !process.IsUnanswered;
            if (hasTimedOut && IsWriter(record) && AreOthersTimingOut(record, now))
                return null;
            DownReason reason = silent ? ReasonOfSilence(process, neverHeard) : ReasonOfFailedCheck(record, process);
            FailureEvidence evidence = EvidenceOf(tracker, process, reason);
            bool isOnlySilent = hasTimedOut && evidence == FailureEvidence.Silence;
            return isOnlySilent && FindServicesInNeed(tracker, record, process, now) is [_, ..] services
                ? DecideSpared(tracker, record, services, logTimeNow)
                : DecideFailure(record, reason, evidence, logTimeNow);
        }

        if (process.Last is null)
            return null;
        if (record.IsSuspect)
            return AwaitsWriter(record, process, now) ? null : new NodeSuspectCleared(record.Name, record.LastChange);
        if (Describes(process, record) is false)
            return Claim(tracker, process, record.LastChange, now);
        if (DecideBothAddresses(record, process, process.Last) is { } health)
            return health;
        if (record.Phase == NodePhase.Probing)
            return process.Passes >= Settings.ChecksBeforeRouting ? new NodeRoutable(record.Name, record.LastChange) : null;
        return record.Fails > 0 && logTimeNow.Since(record.PhaseSince) >= Settings.BlackListExpiryMs
            ? new NodeFailsReset(record.Name, record.LastChange)
            : null;
    }

    /// <summary>
    /// Returns the command that reports a failure; null for a suspect that a guard still keeps. When the command is applied,
    /// <c>HealthRules</c> counts the failure, and <c>LastNodeRules</c> decides whether a node at the limit is blacklisted.
    /// </summary>
    private NodeDecision? DecideFailure(NodeRecord record, DownReason reason, FailureEvidence evidence, LogTime logTimeNow)
    {
        if (record.IsSuspect && EjectionGuard.Hold(_state, record, logTimeNow, evidence) is not null)
            return null;
        return evidence switch
        {
            FailureEvidence.Answer => new NodeFailureConfirmed(record.Name, record.LastChange),
            FailureEvidence.Unreachable => new NodeUnreachable(record.Name, record.LastChange, reason),
            _ => new NodeDown(record.Name, record.LastChange, reason),
        };
    }

    /// <summary>Returns what shows the failure: the node's answer, failed connections of the replicas, or only silence.</summary>
    private static FailureEvidence EvidenceOf(NodeHealthTracker tracker, NodeInstance process, DownReason reason)
    {
        if (reason == DownReason.NotServing && process.Last is { Silent.IsEmpty: true })
            return FailureEvidence.Answer;
        return tracker.IsUnreachable ? FailureEvidence.Unreachable : FailureEvidence.Silence;
    }

    private static DownReason ReasonOfSilence(NodeInstance process, bool neverHeard)
    {
        if (neverHeard)
            return DownReason.Silent;
        return process.IsUnanswered ? DownReason.Unanswered : DownReason.Timeout;
    }

    /// <summary>
    /// Returns why a node with a failed check goes down. A drained node may close its ports. If it does not even refuse connections, those
    /// that are open are lost too.
    /// </summary>
    private static DownReason ReasonOfFailedCheck(NodeRecord record, NodeInstance process)
    {
        bool stillAnswers = process.Last is { Silent.IsEmpty: true };
        if (IsDrained(record) && stillAnswers)
            return DownReason.Drained;
        return record.DrainRequests.IsEmpty ? DownReason.NotServing : DownReason.Leaving;
    }

    private static bool IsDrained(NodeRecord record) => record.Draining || record.EffectiveWeight == 0 || !record.DrainRequests.IsEmpty;

    /// <summary>Decides whether a node that is down returns, gets another reason, loses its open connections, or is forgotten.</summary>
    private Command? DecideDown(
        NodeHealthTracker tracker, NodeRecord record, NodeInstance process, bool silent, LogTime logTimeNow, TimeSpan now)
    {
        if (!silent && process.IsServing && !MayPredateFailedClients(tracker, record, process))
        {
            return record.Place is null || Describes(process, record) is false
                ? Claim(tracker, process, record.LastChange, now)
                : new NodeReturned(record.Name, record.LastChange);
        }

        bool failsCheck = !silent && process.Last is { Status: ServingStatus.NotServing, Silent.IsEmpty: true };
        if (failsCheck && record.IsDownForAbsence)
            return new NodeFailureConfirmed(record.Name, record.LastChange);
        bool isFinishing = record.DownReason == DownReason.Drained && !silent && process.Last is null or { Silent.IsEmpty: true };
        if (!isFinishing && DecideFlows(record, logTimeNow) is { } refused)
            return refused;
        if (!silent || record.IsStatic)
            return null;
        bool isDownForLong = logTimeNow.Since(record.PhaseSince) >= Settings.ForgetAfterMs;
        return isDownForLong && IsSilentForLong(record, process, now) ? new NodeForget(record.Name, record.LastChange) : null;
    }

    /// <summary>
    /// Whether a passed check may be from before the clients failed. The node would then return, and its next check would count as a second
    /// failure.
    /// </summary>
    private bool MayPredateFailedClients(NodeHealthTracker tracker, NodeRecord record, NodeInstance process)
    {
        if (record.DownReason != DownReason.Unanswered)
            return false;
        return record.IsStatic ? process.Passes < 2 : !tracker.IsReached && AwaitsConnection(record, process, process.Last!);
    }

    /// <summary>
    /// Whether a node has been silent for long enough to be forgotten. A node whose service is down still sends heartbeats, perhaps for
    /// days. Its record, for example with a drain request, must then survive a restart of its machine. If this leader has not received a
    /// heartbeat, the reason why the node is down tells whether it was sending.
    /// </summary>
    private bool IsSilentForLong(NodeRecord record, NodeInstance process, TimeSpan now) =>
        (process.Last is null && record.DownReason is not (DownReason.NotServing or DownReason.Drained))
        || now - process.HeardAt >= TimeSpan.FromMilliseconds(Settings.ForgetAfterMs);

    /// <summary>Returns the command that ends the connections of a down or blacklisted node, once their grace period is over.</summary>
    private NodeFlowsRefused? DecideFlows(NodeRecord record, LogTime logTimeNow) =>
        !record.FlowsRefused && logTimeNow.Since(record.PhaseSince) >= Settings.FlowGraceMs
            ? new NodeFlowsRefused(record.Name, record.LastChange)
            : null;

    /// <summary>
    /// Removes a service as soon as its check fails or asks for a drain, and restores it after checks_before_routing passes.
    /// </summary>
    private NodeDecision? DecideServices(NodeRecord record, NodeInstance process)
    {
        Heartbeat last = Counted(process, record)!;
        // gale-node also checks services whose lists leave it out.
        ImmutableArray<string> reported =
            last.NotServing.RemoveAll(name => _state.FindService(name)?.Lists(record.Name) == false);
        if (last.Draining.IsEmpty && record.DrainRequests.IsEmpty && reported.AsSpan().SequenceEqual(record.NotServing.AsSpan()))
            return null;
        bool calm = process.PassesSinceNotServingChanged >= Settings.ChecksBeforeRouting;
        ImmutableArray<string> next = calm ? reported : NodeDescription.Canonical(reported.AddRange(record.NotServing));
        ImmutableArray<string> draining = [.. next.Where(s => (reported.Contains(s) ? last.Draining : record.DrainRequests).Contains(s))];
        bool isSame = next.AsSpan().SequenceEqual(record.NotServing.AsSpan())
            && draining.AsSpan().SequenceEqual(record.DrainRequests.AsSpan())
            && record.IsDrainRequested == _state.AsksForDrain(record);
        if (isSame)
            return null;
        return draining.IsEmpty && record.DrainRequests.IsEmpty
            ? new NodeServiceHealth(record.Name, record.LastChange, next)
            : new NodeDrainRequests(record.Name, record.LastChange, next, draining);
    }

    /// <summary>
    /// Whether the record is as the last heartbeat says; null without one. Results of checks do not change a static node.
    /// </summary>
    private static bool? Describes(NodeInstance process, NodeRecord record)
    {
        if (process.Description is not { } description)
            return null;
        if (record.IsStatic)
            return true;
        bool hasSameEndpoint =
            record.Place is not null && description.Address.Equals(record.Place.Address) && description.Port == record.Port;
        if (!hasSameEndpoint)
            return false;
        bool hasSameCapacity = description.Weight == record.Weight && description.MaxConnections == record.MaxConnections;
        return hasSameCapacity && description.Services.AsSpan().SequenceEqual(record.Services.AsSpan());
    }

    private bool IsSilent(NodeInstance process, TimeSpan now) => now - process.HeardAt >= Timeout;

    /// <summary>Returns when the node needs its next decision if no heartbeat arrives.</summary>
    private TimeSpan NextDeadline(NodeHealthTracker tracker, NodeRecord? record, LogTime logTimeNow, TimeSpan now)
    {
        TimeSpan next = TimeSpan.MaxValue;
        if (tracker.InFlight is { } inFlight)
            next = inFlight.RetryAt;
        foreach (NodeInstance process in tracker.Processes)
        {
            if (!IsSilent(process, now))
                Earlier(process.HeardAt + Timeout);
            else if (record is { InRing: true, IsSuspect: false })
                Earlier(now); // Writers that wait for other nodes to time out must follow them with one entry.
        }

        if (record is not null)
        {
            if (record.SuspectSince is { } suspect)
                EarlierInLog(suspect.Plus(Settings.ChecksTimeoutMs), orAfter: Settings.ChecksTimeoutMs);
            if (record.IsSpared)
                Earlier(now + Interval); // Another node may become healthy.
            if (record.Phase is NodePhase.Down or NodePhase.Blacklisted && !record.FlowsRefused)
                EarlierInLog(record.PhaseSince.Plus(Settings.FlowGraceMs), orAfter: Settings.ChecksTimeoutMs);
            if (record.Phase == NodePhase.Down)
                EarlierInLog(record.PhaseSince.Plus(Settings.ForgetAfterMs), orAfter: Settings.ChecksTimeoutMs);
            if (record is { Phase: NodePhase.Routable, Fails: > 0 })
                EarlierInLog(record.PhaseSince.Plus(Settings.BlackListExpiryMs), orAfter: Settings.ChecksTimeoutMs);
        }

        return next == TimeSpan.MaxValue ? now + Timeout : next;

        void Earlier(TimeSpan deadline) => next = deadline < next ? deadline : next;

        void EarlierInLog(LogTime due, long orAfter)
        {
            long ms = due.Since(logTimeNow);
            Earlier(now + TimeSpan.FromMilliseconds(ms > 0 ? ms : orAfter));
        }
    }
}
