using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.Decisions.Health;

/// <summary>Turns what is known about one node into a command. <see cref="NodeHealthEvaluator"/> has the overview.</summary>
internal sealed class NodeDecider(LeaderView view, PendingChecks checks, SparedNodes spared, NodeProbes probes, PortProbes ports)
{
    private readonly NameClaims _claims = new(view);
    private readonly Writers _writers = new(view);
    private readonly ServiceHealth _services = new(view, checks);

    public static bool IsDrained(NodeRecord record) => record.Draining || record.EffectiveWeight == 0 || !record.DrainRequests.IsEmpty;

    /// <summary>Decides about one node and sets its next deadline.</summary>
    public Command? Decide(NodeHealthTracker tracker, LogTime logTimeNow, TimeSpan now)
    {
        if (!ReferenceEquals(view.Find(tracker.Name), tracker))
            return null;
        NodeRecord? record = view.State.FindNode(tracker.Name);
        tracker.Record = record;
        tracker.RemoveRivalsSilentSince(now - view.Timeout, record?.Instance);
        if (record is null && tracker.Processes.Count == 0)
        {
            view.Remove(tracker.Name);
            return null;
        }

        LogIndex seen = record?.LastChange ?? LogIndex.Zero;
        if (tracker.InFlight is { } inFlight && inFlight.Seen != seen)
            tracker.InFlight = null;
        if (tracker.InFlight is { } waiting && now < waiting.RetryAt)
        {
            tracker.IsSteady = false;
            view.Schedule(tracker, waiting.RetryAt);
            return null;
        }

        Command? command = record is null ? _claims.DecideUnregistered(tracker, now) : DecideRegistered(tracker, record, logTimeNow, now);
        if (command is NodeDecision decision && decision.Node == tracker.Name)
            tracker.InFlight = InFlight.After(tracker.InFlight, seen, now);
        bool isHealthy = record is { Phase: NodePhase.Routable, IsSuspect: false, DrainRequests.IsEmpty: true };
        bool hasOneStableProcess =
            tracker.Processes is [{ Refusal: null } only] && only.PassesSinceNotServingChanged >= view.Settings.ChecksBeforeRouting;
        tracker.IsSteady = command is null && isHealthy && hasOneStableProcess;
        view.Schedule(tracker, NextDeadline(tracker, record, logTimeNow, now));
        return command;
    }

    /// <summary>Decides about a node with a record: first whether its process leaves or is replaced, then by its phase.</summary>
    private Command? DecideRegistered(NodeHealthTracker tracker, NodeRecord record, LogTime logTimeNow, TimeSpan now)
    {
        NodeInstance process = tracker.Registered(record.Instance, now);
        if (process.IsLeaving && record.Phase is (NodePhase.Routable or NodePhase.Probing))
            return new NodeDown(record.Name, record.LastChange, DownReason.Leaving);
        if (_claims.DecideRivals(tracker, record, process, now) is { } takeover)
            return takeover;
        if (tracker.IsReached)
            process.NoteAnswered();
        bool silent = process.IsUnanswered || view.IsSilent(process, now);
        return record.Phase switch
        {
            NodePhase.Routable or NodePhase.Probing =>
                DecideUp(tracker, record, process, silent, logTimeNow, now) ?? ports.DecideClosedPorts(tracker, record),
            NodePhase.Down => DecideDown(tracker, record, process, silent, logTimeNow, now),
            _ => (silent ? null : DecideBlacklisted(tracker, record, process, now)) ?? DecideFlows(record, process, logTimeNow),
        };
    }

    /// <summary>
    /// Keeps the record of a node that is blacklisted for failures up to date. Its address and services determine whether a service needs
    /// it and the blacklisting must end early.
    /// </summary>
    private Command? DecideBlacklisted(NodeHealthTracker tracker, NodeRecord record, NodeInstance process, TimeSpan now)
    {
        if (!process.IsServing || _claims.IsBanned(record))
            return null;
        return process.Describes(record) is false
            ? _claims.Claim(tracker, process, record.LastChange, now)
            : _services.DecideServices(record, process);
    }

    /// <summary>
    /// Decides about a routable or probing node. A failure goes before a changed description, and that before a promotion.
    /// </summary>
    private Command? DecideUp(
        NodeHealthTracker tracker, NodeRecord record, NodeInstance process, bool silent, LogTime logTimeNow, TimeSpan now)
    {
        if (silent || checks.Counted(process, record) is { Status: not ServingStatus.Serving })
        {
            // A node that was put on probation without a heartbeat has not failed again.
            bool neverHeard = record.Phase == NodePhase.Probing && (process.Last is null || process.HeardAt <= tracker.ProbationAt);
            if (silent && neverHeard && record.IsStatic)
                return null; // The replicas have not finished its first checks.
            bool hasTimedOut = silent && !process.IsUnanswered;
            if (hasTimedOut && _writers.IsWriter(record) && _writers.AreOthersTimingOut(record, now))
                return null;
            DownReason reason = silent ? ReasonOfSilence(process, neverHeard) : ReasonOfFailedCheck(record, process);
            FailureEvidence evidence = EvidenceOf(tracker, process, reason);
            bool isOnlySilent = hasTimedOut && evidence == FailureEvidence.Silence;
            return isOnlySilent && spared.FindServicesInNeed(tracker, record, process, now) is [_, ..] services
                ? spared.Decide(tracker, record, services, logTimeNow)
                : DecideFailure(record, reason, evidence, logTimeNow);
        }

        if (process.Last is null)
            return null;
        if (record.IsSuspect)
            return _writers.AwaitsWriter(record, process, now) ? null : new NodeSuspectCleared(record.Name, record.LastChange);
        if (process.Describes(record) is false)
            return _claims.Claim(tracker, process, record.LastChange, now);
        if (_services.DecideBothAddresses(record, process, process.Last) is { } health)
            return health;
        if (record.Phase == NodePhase.Probing)
            return process.Passes >= view.Settings.ChecksBeforeRouting ? new NodeRoutable(record.Name, record.LastChange) : null;
        return record.Fails > 0 && logTimeNow.Since(record.PhaseSince) >= view.Settings.BlackListExpiryMs
            ? new NodeFailsReset(record.Name, record.LastChange)
            : null;
    }

    /// <summary>
    /// Returns the command that reports a failure; null for a suspect that a guard still keeps. When the command is applied,
    /// <c>HealthRules</c> counts the failure, and <c>LastNodeRules</c> decides whether a node at the limit is blacklisted.
    /// </summary>
    private NodeDecision? DecideFailure(NodeRecord record, DownReason reason, FailureEvidence evidence, LogTime logTimeNow)
    {
        if (record.IsSuspect && EjectionGuard.Hold(view.State, record, logTimeNow, evidence) is not null)
            return null;
        return evidence switch
        {
            FailureEvidence.Answer => new NodeFailureConfirmed(record.Name, record.LastChange),
            FailureEvidence.Unreachable => new NodeUnreachable(record.Name, record.LastChange, reason),
            _ when reason == DownReason.Unanswered && probes.MayBeRestarting(record, logTimeNow) =>
                new NodeRefusing(record.Name, record.LastChange),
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

    /// <summary>Decides whether a node that is down returns, gets another reason, loses its open connections, or is forgotten.</summary>
    private Command? DecideDown(
        NodeHealthTracker tracker, NodeRecord record, NodeInstance process, bool silent, LogTime logTimeNow, TimeSpan now)
    {
        if (!silent && process.IsServing && !probes.MayPredateFailedClients(tracker, record, process))
        {
            return record.Place is null || process.Describes(record) is false
                ? _claims.Claim(tracker, process, record.LastChange, now)
                : new NodeReturned(record.Name, record.LastChange);
        }

        bool failsCheck = !silent && process.Last is { Status: ServingStatus.NotServing, Silent.IsEmpty: true };
        if (failsCheck && record.IsDownForAbsence)
            return new NodeFailureConfirmed(record.Name, record.LastChange);
        bool isFinishing = record.DownReason == DownReason.Drained && !silent && process.Last is null or { Silent.IsEmpty: true };
        if (!isFinishing && DecideFlows(record, process, logTimeNow) is { } refused)
            return refused;
        if (!silent || record.IsStatic)
            return null;
        bool isDownForLong = logTimeNow.Since(record.PhaseSince) >= view.Settings.ForgetAfterMs;
        return isDownForLong && IsSilentForLong(record, process, now) ? new NodeForget(record.Name, record.LastChange) : null;
    }

    /// <summary>
    /// Whether a node has been silent for long enough to be forgotten. A node whose service is down still sends heartbeats, perhaps for
    /// days. Its record, for example with a drain request, must then survive a restart of its machine. If this leader has not received a
    /// heartbeat, the reason why the node is down tells whether it was sending.
    /// </summary>
    private bool IsSilentForLong(NodeRecord record, NodeInstance process, TimeSpan now) =>
        (process.Last is null && record.DownReason is not (DownReason.NotServing or DownReason.Drained))
        || now - process.HeardAt >= TimeSpan.FromMilliseconds(view.Settings.ForgetAfterMs);

    /// <summary>Returns the command that ends the connections of a down or blacklisted node, once their grace period is over.</summary>
    private NodeDecision? DecideFlows(NodeRecord record, NodeInstance process, LogTime logTimeNow)
    {
        if (record.Refusal == FlowRefusal.All || logTimeNow.Since(record.PhaseSince) < view.Settings.FlowGraceMs)
            return null;
        if (!MayServeItsClients(record, process))
            return new NodeFlowsRefused(record.Name, record.LastChange);
        return record.FlowsRefused ? null : new NodeSilentFlowsRefused(record.Name, record.LastChange);
    }

    /// <summary>
    /// Whether a node may keep the connections on which it sends data. A check without an answer says nothing about these. A wrong answer
    /// does, as that of a former primary, and so does a node that has announced its end.
    /// </summary>
    private bool MayServeItsClients(NodeRecord record, NodeInstance process)
    {
        if (record.DownReason is DownReason.Leaving or DownReason.Drained or DownReason.AddressLost)
            return false;
        if (process.Last is { Status: ServingStatus.Leaving } or { Status: ServingStatus.NotServing, HasWrongAnswer: not false })
            return false;
        return view.State.ServicesOf(record).Any(service => ActiveConnections.AreKept(view.State, service));
    }

    /// <summary>Returns when the node needs its next decision if no heartbeat arrives.</summary>
    private TimeSpan NextDeadline(NodeHealthTracker tracker, NodeRecord? record, LogTime logTimeNow, TimeSpan now)
    {
        TimeSpan next = TimeSpan.MaxValue;
        if (tracker.InFlight is { } inFlight)
            next = inFlight.RetryAt;
        foreach (NodeInstance process in tracker.Processes)
        {
            if (!view.IsSilent(process, now))
                Earlier(process.HeardAt + view.Timeout);
            else if (record is { InRing: true, IsSuspect: false })
                Earlier(now); // Writers that wait for other nodes to time out must follow them with one entry.
        }

        if (record is not null)
        {
            if (record.SuspectSince is { } suspect)
                EarlierInLog(suspect.Plus(view.Settings.ChecksTimeoutMs), orAfter: view.Settings.ChecksTimeoutMs);
            if (record.IsSpared)
                Earlier(now + view.Interval); // Another node may become healthy.
            if (record.Phase is NodePhase.Down or NodePhase.Blacklisted && !record.FlowsRefused)
                EarlierInLog(record.PhaseSince.Plus(view.Settings.FlowGraceMs), orAfter: view.Settings.ChecksTimeoutMs);
            if (record.Phase == NodePhase.Down)
                EarlierInLog(record.PhaseSince.Plus(view.Settings.ForgetAfterMs), orAfter: view.Settings.ChecksTimeoutMs);
            if (record is { Phase: NodePhase.Routable, Fails: > 0 })
                EarlierInLog(record.PhaseSince.Plus(view.Settings.BlackListExpiryMs), orAfter: view.Settings.ChecksTimeoutMs);
        }

        return next == TimeSpan.MaxValue ? now + view.Timeout : next;

        void Earlier(TimeSpan deadline) => next = deadline < next ? deadline : next;

        void EarlierInLog(LogTime due, long orAfter)
        {
            long ms = due.Since(logTimeNow);
            Earlier(now + TimeSpan.FromMilliseconds(ms > 0 ? ms : orAfter));
        }
    }
}
