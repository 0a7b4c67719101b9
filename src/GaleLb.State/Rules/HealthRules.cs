using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Nodes;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Applies the leader's decisions about the life cycle of nodes (docs/operations/node-lifecycle.md).</summary>
internal static class HealthRules
{
    public static CommandAnswer Apply(Transition t, NodeDecision decision)
    {
        if (decision is BlacklistExpired expired)
            return BlacklistRules.Expire(t, expired);
        if (t.State.FindNode(decision.Node) is not { } node)
            return t.UnknownNode(decision.Node);
        if (node.LastChange != decision.Seen)
            return t.Stale($"node '{node.Name}' changed at index {node.LastChange}, after {decision.Seen}");
        return decision switch
        {
            NodeReturned => Return(t, node),
            NodeRoutable => Route(t, node),
            NodeSuspectCleared => Clear(t, node),
            NodeDown down => TakeDown(t, node, down.Reason, FailureEvidence.Silence),
            NodeUnreachable unreachable => TakeDown(t, node, unreachable.Reason, FailureEvidence.Unreachable),
            NodeRefusing => TakeDownRefusing(t, node),
            NodeSpared spared => Spare(t, node, spared.Services),
            NodeFailureConfirmed when node.Phase == NodePhase.Down && t.State.StateVersion >= StateVersions.CurrentReasons =>
                StayDown(t, node),
            NodeFailureConfirmed => TakeDown(t, node, DownReason.NotServing, FailureEvidence.Answer),
            NodeServiceHealth health => SetServiceHealth(t, node, health.NotServing, draining: []),
            NodeDrainRequests drain => SetServiceHealth(t, node, drain.NotServing, drain.Draining),
            NodeSecondAddress second => SecondAddressRules.Apply(t, node, second),
            NodeClosedPorts closed => ClosedPortRules.Apply(t, node, closed),
            NodeFlowsRefused => RefuseFlows(t, node, FlowRefusal.All),
            NodeSilentFlowsRefused => RefuseFlows(t, node, FlowRefusal.Silent),
            NodeFailsReset => ResetFails(t, node),
            NodeForget => Forget(t, node),
            _ => t.Invalid("kind", $"{decision.Kind} has no rule"),
        };
    }

    /// <summary>Creates no event, because shares can change every few seconds.</summary>
    public static CommandAnswer SetLoadShare(Transition t, SetLoadShare command)
    {
        if (command.Percent is 0 or > 100)
            return t.Invalid("percent", $"1 to 100 expected, not {command.Percent}");
        if (t.State.FindNode(command.Node) is not { } node)
            return t.UnknownNode(command.Node);
        t.SetLoadShare(node, command.Percent);
        return t.Ok();
    }

    private static CommandAnswer Return(Transition t, NodeRecord node)
    {
        if (node.Phase != NodePhase.Down || node.Place is null)
            return WrongPhase(t, node);
        t.PutNode(node, node with
        {
            Phase = NodePhase.Probing,
            PhaseSince = t.Now,
            DownReason = DownReason.None,
            Refusal = FlowRefusal.None,
        });
        t.Record(EventKind.NodeReturned, node.Name, new(TextCode.HeardAgainAfter, Describe(node.DownReason)));
        return t.Ok();
    }

    private static CommandAnswer Route(Transition t, NodeRecord node)
    {
        if (node.Phase != NodePhase.Probing)
            return WrongPhase(t, node);
        t.PutNode(node, node with { Phase = NodePhase.Routable, PhaseSince = t.Now });
        ForgetEjection(t, node.Name);
        bool isChecked = !node.IsStatic || t.State.ServicesOf(node).Any(s => s.Definition.CheckIn(t.State.StateVersion) is not null);
        t.Record(EventKind.NodeRoutable, node.Name, isChecked || t.State.StateVersion < StateVersions.HeldLists
            ? new StateText(TextCode.ChecksPassed, t.State.NodeHealth.ChecksBeforeRouting)
            : TextCode.NotChecked);
        return t.Ok();
    }

    private static CommandAnswer Clear(Transition t, NodeRecord node)
    {
        if (!node.IsSuspect)
            return WrongPhase(t, node);
        t.PutNode(node, node with { SuspectSince = null });
        if (node.IsSpared)
            ForgetEjection(t, node.Name);
        t.Record(EventKind.NodeSuspectCleared, node.Name, TextCode.HeardAgain);
        return t.Ok();
    }

    private static CommandAnswer TakeDown(Transition t, NodeRecord node, DownReason reason, FailureEvidence evidence)
    {
        if (reason == DownReason.None)
            return t.Invalid("reason", "a node goes down for a reason");
        if (reason == DownReason.Unanswered && t.State.StateVersion < StateVersions.UnansweredNodes)
            return t.Invalid("reason", $"{reason} requires state version {StateVersions.UnansweredNodes}");
        if (reason == DownReason.AddressLost && node.Place is not null)
        {
            RegistrationRules.LoseAddress(t, node, TextCode.ClaimedAfterSilence);
            return t.Ok();
        }

        if (node.Phase is not (NodePhase.Probing or NodePhase.Routable))
            return WrongPhase(t, node);
        return reason is DownReason.Timeout or DownReason.NotServing or DownReason.Unanswered
            ? Fail(t, node, reason, evidence)
            : Leave(t, node, reason);
    }

    private static CommandAnswer TakeDownRefusing(Transition t, NodeRecord node)
    {
        if (node.Phase != NodePhase.Routable)
            return WrongPhase(t, node);
        if (EjectionGuard.Hold(t.State, node, t.Now, FailureEvidence.Silence) is not null)
            return Fail(t, node, DownReason.Unanswered, FailureEvidence.Silence);
        if (node.InRing && !node.IsSuspect)
            RememberEjection(t, node.Name);
        return Leave(t, node, DownReason.Unanswered);
    }

    /// <summary>Takes a silent node out of all services but those that need it. The guards decide first, as if it left.</summary>
    private static CommandAnswer Spare(Transition t, NodeRecord node, ImmutableArray<string> services)
    {
        if (NodeDescription.CheckServices("services", services) is { } wrong)
            return t.Invalid(wrong.Field, wrong.Message);
        if (node.Phase != NodePhase.Routable)
            return WrongPhase(t, node);
        string[] offered = [.. t.State.ServicesOf(node).Select(service => service.Name).Where(node.Passes)];
        string[] kept = [.. offered.Intersect(services)];
        if (kept.Length == 0 || !node.InRing || EjectionGuard.Hold(t.State, node, t.Now, FailureEvidence.Silence) is not null)
            return Fail(t, node, DownReason.Timeout, FailureEvidence.Silence);

        if (!node.IsSuspect)
            RememberEjection(t, node.Name);
        t.PutNode(node, node with
        {
            SuspectSince = node.SuspectSince ?? t.Now,
            IsSpared = true,
            IsUnansweredSuspect = false,
            NotServing = NodeDescription.Canonical([.. node.NotServing, .. offered.Except(kept)]),
            DrainRequests = [],
            IsDrainRequested = false,
        });
        StateText needed = new(TextCode.NeededBy, string.Join(", ", kept));
        t.Record(EventKind.NodeSuspect, node.Name, new(TextCode.StaysRoutable, TextCode.NoHeartbeat, needed));
        return t.Ok(new(TextCode.KeptAsSuspect, needed));
    }

    private static CommandAnswer Leave(Transition t, NodeRecord node, DownReason reason)
    {
        t.PutNode(node, Down(t, node, reason));
        t.Record(EventKind.NodeDown, node.Name, Describe(reason));
        return t.Ok();
    }

    /// <summary>A failed check keeps out a node that was down for another reason. That counts as no further failure.</summary>
    private static CommandAnswer StayDown(Transition t, NodeRecord node)
    {
        if (!node.IsDownForAbsence)
            return WrongPhase(t, node);
        t.PutNode(node, node with { DownReason = DownReason.NotServing });
        t.Record(EventKind.NodeDown, node.Name, TextCode.CheckFailed);
        return t.Ok();
    }

    /// <summary>
    /// Returns a node whose drain no longer explains its closed ports. It fails its checks, and flow_grace begins for its connections.
    /// </summary>
    public static NodeRecord AfterDrain(Transition t, NodeRecord node)
    {
        bool isUnexplained = node is { DownReason: DownReason.Drained, Draining: false, EffectiveWeight: > 0 };
        return isUnexplained && t.State.StateVersion >= StateVersions.CurrentReasons
            ? node with { DownReason = DownReason.NotServing, PhaseSince = t.Now }
            : node;
    }

    /// <summary>Removes the node from the rings and counts a failure. If a guard keeps it, the node becomes suspect instead.</summary>
    private static CommandAnswer Fail(Transition t, NodeRecord node, DownReason reason, FailureEvidence evidence)
    {
        if (EjectionGuard.Hold(t.State, node, t.Now, evidence) is { } held)
        {
            if (node.IsSuspect)
                return t.Conflict($"node '{node.Name}' stays: {held}");
            bool isUnanswered = reason == DownReason.Unanswered && t.State.StateVersion >= StateVersions.UnreachableSuspects;
            t.PutNode(node, node with { SuspectSince = t.Now, IsUnansweredSuspect = isUnanswered });
            t.Record(EventKind.NodeSuspect, node.Name, new(TextCode.StaysRoutable, Describe(reason), held));
            return t.Ok(new(TextCode.KeptAsSuspect, held));
        }

        if (node.InRing && !node.IsSuspect)
            RememberEjection(t, node.Name);
        int fails = node.Fails + 1;
        int limit = t.State.NodeHealth.BlackListAfterFails;
        NodeRecord after = Down(t, node, reason) with { Fails = fails };
        StateText failure = Describe(reason);
        if (evidence == FailureEvidence.Unreachable && reason != DownReason.Unanswered)
            failure = new StateText(TextCode.List, failure, TextCode.Unanswered);
        StateText cause = limit > 0 ? new(TextCode.FailureOf, failure, fails, limit) : new(TextCode.Failure, failure, fails);
        bool isAtLimit = limit > 0 && fails >= limit;
        if (isAtLimit && t.State.StateVersion < StateVersions.LastNodeGuard)
        {
            BlacklistRules.BlacklistForFails(t, node, after with { DownReason = DownReason.None }, cause);
            return t.Ok();
        }

        t.PutNode(node, after);
        // LastNodeRules decides about a node at the limit, when all failures of this entry are counted.
        if (isAtLimit)
            t.AtFailLimit.Add((node.Name, cause));
        else
            t.Record(EventKind.NodeDown, node.Name, cause);
        return t.Ok();
    }

    public static CommandAnswer SetServiceHealth(
        Transition t, NodeRecord node, ImmutableArray<string> notServing, ImmutableArray<string> draining)
    {
        if ((NodeDescription.CheckServices("not_serving", notServing) ?? NodeDescription.CheckServices("draining", draining)) is { } wrong)
            return t.Invalid(wrong.Field, wrong.Message);
        if (draining.Except(notServing).Any())
            return t.Invalid("draining", "services of not_serving expected");
        NodeRecord after = node with { NotServing = notServing, DrainRequests = draining };
        t.PutNode(node, after with { IsDrainRequested = t.State.AsksForDrain(after) });
        if (!draining.SequenceEqual(node.DrainRequests))
        {
            t.Record(draining.IsEmpty ? EventKind.NodeUndrained : EventKind.NodeDrained, node.Name,
                draining.IsEmpty ? TextCode.DrainRequestEnded : new StateText(TextCode.DrainRequested, string.Join(", ", draining)));
        }

        bool isPlain = draining.IsEmpty && node.DrainRequests.IsEmpty;
        if (isPlain || !after.Failing.SequenceEqual(node.Failing))
        {
            t.Record(EventKind.NodeChanged, node.Name,
                after.Failing.IsEmpty ? TextCode.ServesAllAgain : new StateText(TextCode.DoesNotServe, string.Join(", ", after.Failing)));
        }

        return t.Ok();
    }

    private static CommandAnswer RefuseFlows(Transition t, NodeRecord node, FlowRefusal refusal)
    {
        bool isOut = node.Phase is NodePhase.Down or NodePhase.Blacklisted;
        if (!isOut || node.Refusal == FlowRefusal.All || node.Refusal == refusal)
            return WrongPhase(t, node);
        if (t.Now.Since(node.PhaseSince) < t.State.NodeHealth.FlowGraceMs)
            return t.Conflict($"node '{node.Name}' is within flow_grace");
        t.PutNode(node, node with { Refusal = refusal });
        StateText cause = new(TextCode.OutForFlowGrace, t.State.NodeHealth.FlowGraceMs);
        t.Record(EventKind.NodeFlowsRefused, node.Name, refusal == FlowRefusal.All ? cause : new(TextCode.ActiveConnectionsStay, cause));
        return t.Ok();
    }

    private static CommandAnswer ResetFails(Transition t, NodeRecord node)
    {
        if (node.Phase != NodePhase.Routable || node.Fails == 0)
            return WrongPhase(t, node);
        if (t.Now.Since(node.PhaseSince) < t.State.NodeHealth.BlackListExpiryMs)
            return t.Conflict($"node '{node.Name}' has not been routable for black_list_expiry");
        t.PutNode(node, node with { Fails = 0 });
        t.Record(EventKind.NodeFailsReset, node.Name, new(TextCode.FailuresReset, node.Fails));
        return t.Ok();
    }

    private static CommandAnswer Forget(Transition t, NodeRecord node)
    {
        if (node.Phase != NodePhase.Down)
            return WrongPhase(t, node);
        if (t.Now.Since(node.PhaseSince) < t.State.NodeHealth.ForgetAfterMs)
            return t.Conflict($"node '{node.Name}' is within forget_after");
        RegistrationRules.Drop(t, node);
        StateText cause = new(TextCode.SilentForForgetAfter, t.State.NodeHealth.ForgetAfterMs);
        t.Record(EventKind.NodeForgotten, node.Name, ForgottenDrainRules.Keep(t, node) ? new(TextCode.DrainStays, cause) : cause);
        return t.Ok();
    }

    private static NodeRecord Down(Transition t, NodeRecord node, DownReason reason) => node with
    {
        Phase = NodePhase.Down,
        PhaseSince = t.Now,
        DownReason = reason,
        SuspectSince = null,
        NotServing = node.Failing,
        DrainRequests = [],
        IsDrainRequested = false,
    };

    public static void RememberEjection(Transition t, string node)
    {
        LogTime oldest = t.Now.Plus(-t.State.NodeHealth.ChecksTimeoutMs);
        System.Collections.Immutable.ImmutableSortedSet<Ejection> ejections = t.State.Ejections;
        while (ejections.Count > 0 && ejections[0].At < oldest)
            ejections = ejections.Remove(ejections[0]);
        t.State = t.State with { Ejections = ejections.Add(new Ejection(t.Now, node)) };
    }

    private static void ForgetEjection(Transition t, string node) =>
        t.State = t.State with { Ejections = t.State.Ejections.Except(t.State.Ejections.Where(e => e.Node == node)) };

    private static CommandAnswer WrongPhase(Transition t, NodeRecord node) =>
        t.Conflict($"node '{node.Name}' is {(node.IsSuspect ? "suspect" : node.Phase.ToString().ToLowerInvariant())}");

    private static TextCode Describe(DownReason reason) => reason switch
    {
        DownReason.Timeout => TextCode.NoHeartbeat,
        DownReason.NotServing => TextCode.CheckFailed,
        DownReason.Leaving => TextCode.Left,
        DownReason.AddressLost => TextCode.AddressTaken,
        DownReason.Silent => TextCode.Silent,
        DownReason.Unanswered => TextCode.Unanswered,
        DownReason.Drained => TextCode.StoppedAfterDrain,
        _ => TextCode.NoReason,
    };
}
