using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.State.Nodes;

/// <summary>
/// Decides whether a failed node can be removed from the rings. The leader uses the same rules as the state machine, so that it proposes no
/// removal that would be refused.
/// </summary>
/// <remarks>
/// max_eject_share limits how many nodes can be removed within checks_timeout, but one can always be removed. Further failed nodes stay in
/// the rings and become suspect. After another checks_timeout, all suspect nodes are checked together, and can be removed if they are not
/// more than this share of the nodes in the rings. The loss of a rack is therefore handled, but a leader that no longer receives any
/// heartbeats does not empty the rings.
/// <para>
/// The guards are for silence, which may be a fault of the balancer. A node whose failure is confirmed by an answer can be removed whenever
/// another node takes over. A backup node does so at once. Other nodes may be about to fail for the same cause, such as a wrong check, so
/// they count only after the node was suspect for checks_timeout. If all nodes fail, the guards therefore keep several, not just one.
/// </para>
/// <para>
/// An unreachable suspect leaves in the same way, but min_routable still applies: a missing answer proves less than a wrong one.
/// </para>
/// <para>A spared node counts as removed, so that it does not keep a dead node in the rings.</para>
/// </remarks>
public static class EjectionGuard
{
    /// <summary>Returns why the node must stay in the rings, as a message; null if it can be removed.</summary>
    public static StateText? Hold(ClusterState state, NodeRecord node, LogTime now, FailureEvidence evidence)
    {
        NodeHealthSettings settings = state.NodeHealth;
        if (!node.InRing || node.IsSpared)
            return null;
        if (evidence == FailureEvidence.Answer && IsReplaceable(state, node, now))
            return null;
        int inRing = state.Tally.InRing - state.Tally.Spared;
        int working = inRing - CountBypassedOthers(state, node);
        if (working - 1 < settings.MinRoutable)
            return new StateText(TextCode.HeldByMinRoutable, settings.MinRoutable, working);
        if (node.SuspectSince is { } since)
        {
            if (evidence == FailureEvidence.Unreachable && !IsSafeFromProbes(state, node) && IsReplaceable(state, node, now))
                return null;
            return HoldSuspect(CountGuarded(state), inRing, settings, now.Since(since)) ?? HoldSafeSuspect(state, node, since, now);
        }

        int gone = EjectionsSince(state, now.Plus(-settings.ChecksTimeoutMs));
        long allowed = Allowed(settings, inRing + gone);
        return gone + 1 <= allowed
            ? null
            : new StateText(TextCode.HeldByEjectShare, allowed, inRing + gone, settings.ChecksTimeoutMs, gone);
    }

    /// <summary>Whether a service may begin to bypass a node. A node counts once for max_eject_share, however many services do.</summary>
    public static bool AllowsBypass(ClusterState state, ServiceRecord service, NodeRecord node, LogTime now)
    {
        NodeHealthSettings settings = state.NodeHealth;
        if (service.ChoosesNode || !IsHealthy(node) || state.Tally.InRing - service.Draining.Nodes - 1 < settings.MinRoutable)
            return false;
        if (node.Bypassed.IsEmpty && EjectionsSince(state, now.Plus(-settings.ChecksTimeoutMs)) >= Allowed(settings, state.Tally.InRing))
            return false;
        int others = service.Regular.Nodes + service.Backups.Nodes - 1;
        if (others == 0)
            return false;
        return others > state.Tally.Suspect || state.Nodes.Values.Where(IsHealthy).Skip(1).Any();

        bool IsHealthy(NodeRecord one) => !one.IsSuspect && (service.HasAsRegular(one) || service.HasAsBackup(one));
    }

    private static int CountGuarded(ClusterState state) => state.Tally.Suspect - state.Tally.Spared;

    /// <summary>Whether a suspect is a writer, or has a service that allows no probes.</summary>
    private static bool IsSafeFromProbes(ClusterState state, NodeRecord node) => ProbedServices.OfSuspect(state, node).Any(
        service => !service.Definition.Probes || (service.Definition.Scheduler == Scheduler.First && service.Chosen == node.Name));

    /// <summary>
    /// Keeps probes from removing a safe suspect indirectly. The share of suspects falls when unreachable ones leave, so the silent nodes
    /// that have left since it became suspect still count for it.
    /// </summary>
    private static StateText? HoldSafeSuspect(ClusterState state, NodeRecord node, LogTime since, LogTime now)
    {
        if (state.StateVersion < StateVersions.UnreachableSuspects || !IsSafeFromProbes(state, node))
            return null;
        ServiceRecord[] probed = [.. state.Services.Values.Where(service => service.Definition.Probes)];
        int gone = probed.Length == 0 ? 0 : state.Nodes.Values.Count(MayHaveLeftByProbes);
        return HoldSuspect(CountGuarded(state) + gone, state.Tally.InRing - state.Tally.Spared + gone, state.NodeHealth, now.Since(since));

        bool MayHaveLeftByProbes(NodeRecord other)
        {
            bool maybeSilent = other.DownReason is DownReason.Timeout or DownReason.Unanswered
                || other is { IsStatic: true, DownReason: DownReason.NotServing };
            return maybeSilent && since < other.PhaseSince && probed.Any(service => service.Includes(other));
        }
    }

    /// <summary>
    /// Whether the clients of one of the node's services would get a healthy node instead. One is enough: the other services are broken
    /// with the node and without it.
    /// </summary>
    private static bool IsReplaceable(ClusterState state, NodeRecord node, LogTime now)
    {
        bool hasWaited = node.SuspectSince is { } since && now.Since(since) >= state.NodeHealth.ChecksTimeoutMs;
        ServiceRecord[] services = [.. state.ServicesOf(node).Where(service => service.CanServe(node))];
        return services.Length == 0 || services.Any(service => HasHealthyOther(state, service, node, onlyBackups: !hasWaited));
    }

    private static bool HasHealthyOther(ClusterState state, ServiceRecord service, NodeRecord node, bool onlyBackups)
    {
        // The counts spare most searches through all nodes.
        int candidates = service.Backups.Nodes + (onlyBackups ? 0 : service.Regular.Nodes + service.Draining.Nodes);
        if (candidates == 0 || CountGuarded(state) >= state.Tally.InRing)
            return false;
        bool areEnough = candidates - service.Draining.Nodes > state.Tally.Suspect + 1;
        return areEnough || state.Nodes.Values.Where(other => !other.IsGuarded && other.Name != node.Name).Any(
            other => onlyBackups ? service.HasAsBackup(other) : service.CanServe(other) && !service.Bypasses(other));
    }

    /// <summary>Counts the other nodes in the rings that all their services bypass. They replace no node.</summary>
    private static int CountBypassedOthers(ClusterState state, NodeRecord node)
    {
        // The counts spare the search unless its result can matter.
        int lastResorts = state.Services.Values.Sum(service => service.Draining.Nodes);
        if (state.Tally.InRing - state.Tally.Spared - lastResorts > state.NodeHealth.MinRoutable)
            return 0;
        return state.Nodes.Values
            .Where(other => other is { InRing: true, IsSpared: false, Bypassed.IsEmpty: false } && other.Name != node.Name)
            .Count(other => state.ServicesOf(other).All(service => service.Bypasses(other)));
    }

    private static StateText? HoldSuspect(int suspect, int inRing, NodeHealthSettings settings, long suspectForMs)
    {
        if (suspectForMs < settings.ChecksTimeoutMs)
            return $"suspect for {suspectForMs} ms of {settings.ChecksTimeoutMs}";
        long allowed = Allowed(settings, inRing);
        if (suspect <= allowed)
            return null;
        return $"{suspect} of {inRing} nodes are suspect, and max_eject_share allows the removal of {allowed}";
    }

    private static long Allowed(NodeHealthSettings settings, int nodes) =>
        Math.Max(1, (long)settings.MaxEjectSharePermille * nodes / 1000);

    private static int EjectionsSince(ClusterState state, LogTime oldest)
    {
        // There are few older items, because the state machine removes them.
        int older = 0;
        while (older < state.Ejections.Count && state.Ejections[older].At < oldest)
            older++;
        return state.Ejections.Count - older;
    }
}
