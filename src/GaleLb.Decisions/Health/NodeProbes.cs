using System.Collections.Immutable;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Health;

/// <summary>
/// Decides about nodes that have not answered clients, and about silent suspects. The replicas probe both: the heartbeats of the first may
/// repeat a check from before the failure, and the second send none.
/// </summary>
internal sealed class NodeProbes(LeaderView view)
{
    /// <summary>
    /// Records that no replica can connect to these nodes, although clients have tried. They leave the rings as if they had been silent for
    /// checks_timeout, with the same guards. A node stays if one of its services would have no other node left, or if it has left all rings
    /// meanwhile.
    /// </summary>
    /// <param name="haveRefused">Whether their machines refuse the connections, and are not silent.</param>
    /// <returns>The nodes that are to leave.</returns>
    public ImmutableArray<string> Unanswered(IEnumerable<string> nodes, bool haveRefused)
    {
        ImmutableArray<string>.Builder leaving = ImmutableArray.CreateBuilder<string>();
        foreach (string name in nodes)
        {
            if (view.Find(name) is not { Record: { InRing: true } record } tracker)
                continue;
            if (tracker.Find(record.Instance) is not { } process)
                continue;
            bool getsConnections = view.State.Services.Values.Any(service => service.HasInRing(record));
            if (!getsConnections || IsIndispensable(record))
                continue;

            process.NoteUnanswered(haveRefused);
            view.Enqueue(tracker);
            leaving.Add(name);
        }

        return leaving.DrainToImmutable();
    }

    /// <summary>Returns the nodes that would return if a replica reached them, or leave if none did, in the order of their names.</summary>
    public ImmutableArray<NodeRecord> FindNodesToProbe(LogTime logTimeNow, TimeSpan now)
    {
        if (view.State.Tally is { Suspect: 0, Down: 0 })
            return [];
        return [.. view.State.Nodes.Values.Where(record => CouldReturn(record, now) || CouldLeave(record, logTimeNow, now))];
    }

    /// <summary>Records the result for a node of <see cref="FindNodesToProbe"/>. It has no effect if the node has changed since.</summary>
    /// <param name="isReached">True if any replica has reached the node, and false for <see cref="FailureEvidence.Unreachable"/>.</param>
    public void Probed(NodeRecord record, bool isReached)
    {
        if (view.Find(record.Name) is not { } tracker)
            return;
        tracker.Probe = (record.LastChange, isReached);
        view.Enqueue(tracker);
    }

    /// <summary>Whether a node has left because it refused connections. A further refusal then does not show that it is back.</summary>
    public bool HasRefused(NodeRecord record) => view.ProcessOf(record) is { HasRefused: true };

    private bool CouldReturn(NodeRecord record, TimeSpan now)
    {
        if (record is { IsSuspect: false, DownReason: not DownReason.Unanswered } || (record.IsStatic && !AwaitsClientPath(record)))
            return false;
        NodeInstance process = view[record.Name].Registered(record.Instance, now);
        // A node that is down stops being unanswered with its next heartbeat, and waits for a connection from then on.
        bool isWaiting = record.IsSuspect ? process.IsUnanswered : record.Phase == NodePhase.Down && !process.IsUnanswered;
        return isWaiting && process.IsServing && !view.IsSilent(process, now);
    }

    /// <summary>Whether a heartbeat leaves an unanswered node as it is: the decision is pending, or a guard has kept the node.</summary>
    public bool StaysUnanswered(NodeRecord? record, NodeInstance process, Heartbeat heartbeat)
    {
        if (!process.IsUnanswered || record is not { Phase: NodePhase.Routable })
            return false;
        if (!record.IsSuspect)
            return true;
        return heartbeat is { IsCombined: false, Status: ServingStatus.Serving } && AwaitsConnection(record, process, heartbeat);
    }

    private bool CouldLeave(NodeRecord record, LogTime logTimeNow, TimeSpan now)
    {
        if (!record.IsGuarded)
            return false;
        NodeInstance process = view[record.Name].Registered(record.Instance, now);
        bool isSilent = view.IsSilent(process, now) || process.Last is { Silent.IsEmpty: false };
        return isSilent && EjectionGuard.Hold(view.State, record, logTimeNow, FailureEvidence.Unreachable) is null;
    }

    /// <summary>Whether an unanswered gale-node needs a connection of a replica, although its heartbeat says that it serves.</summary>
    private bool AwaitsConnection(NodeRecord record, NodeInstance process, Heartbeat last)
    {
        ImmutableArray<string> failing = last.NotServing.RemoveRange(last.Draining);
        bool hasNewerCheck = process.HasReportedFailure || record.Failing.Except(failing).Any();
        if (hasNewerCheck || process.Describes(record) is false)
            return false;
        NodeRecord returned = ProbedServices.AsReturned(record) with { NotServing = failing };
        foreach (ServiceRecord service in view.State.ServicesOf(record))
        {
            if (service.CanServe(returned) && !view.HasOtherNode(service, record))
                return false;
        }

        return ProbedServices.OfUnanswered(view.State, record).Where(ProbedServices.AllowsConnections).Any(s => returned.Passes(s.Name));
    }

    /// <summary>
    /// Whether a passed check may be from before the clients failed. The node would then return, and its next check would count as a second
    /// failure.
    /// </summary>
    public bool MayPredateFailedClients(NodeHealthTracker tracker, NodeRecord record, NodeInstance process)
    {
        if (record.DownReason != DownReason.Unanswered)
            return false;
        if (record.IsStatic)
            return process.Passes < 2 || (!tracker.IsReached && AwaitsClientPath(record));
        return !tracker.IsReached && AwaitsConnection(record, process, process.Last!);
    }

    /// <summary>
    /// Whether a static node needs a connection of a replica, because it has refused clients of L2 or L3 at a port that no check uses.
    /// </summary>
    private bool AwaitsClientPath(NodeRecord record)
    {
        if (record.IsSuspect || !HasRefused(record))
            return false;
        ServiceRecord[] services = ProbedServices.OfUnanswered(view.State, record);
        return services.All(service => view.HasOtherNode(service, record)) && services.Where(ProbedServices.AllowsConnections).Any(
            service => service.Forwarded.Forwarding != ForwardingMode.L4 && !ProbedServices.ChecksClientPort(service, nodePort: 0));
    }

    /// <summary>
    /// Whether the server of an unanswered node may only be restarting. One that ends again so soon after its return keeps failing.
    /// </summary>
    public bool MayBeRestarting(NodeRecord record, LogTime logTimeNow)
    {
        if (view.State.StateVersion < StateVersions.RefusingNodes || record.Phase != NodePhase.Routable)
            return false;
        return HasRefused(record) && logTimeNow.Since(record.PhaseSince) >= view.Settings.ChecksTimeoutMs;
    }

    /// <summary>Whether a service has only this node and others to which no replica can connect.</summary>
    private bool IsIndispensable(NodeRecord record) =>
        view.State.Services.Values.Any(service => service.HasInRing(record) && !view.HasOtherNode(service, record));
}
