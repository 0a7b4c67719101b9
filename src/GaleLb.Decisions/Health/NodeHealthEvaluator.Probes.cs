using System.Collections.Immutable;
using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Health;

// Heartbeats cannot decide about two kinds of failed nodes, so the replicas probe them. The heartbeats of an unanswered node may repeat a
// check from before its failure, and a silent suspect sends none.
public sealed partial class NodeHealthEvaluator
{
    /// <summary>Returns the nodes that would return if a replica reached them, or leave if none did, in the order of their names.</summary>
    public ImmutableArray<NodeRecord> FindNodesToProbe(LogTime logTimeNow, TimeSpan now)
    {
        if (_state.Tally is { Suspect: 0, Down: 0 })
            return [];
        return [.. _state.Nodes.Values.Where(record => CouldReturn(record, now) || CouldLeave(record, logTimeNow, now))];
    }

    /// <summary>Records the result for a node of <see cref="FindNodesToProbe"/>. It has no effect if the node has changed since.</summary>
    /// <param name="isReached">True if any replica has reached the node, and false for <see cref="FailureEvidence.Unreachable"/>.</param>
    public void Probed(NodeRecord record, bool isReached)
    {
        if (_trackers.GetValueOrDefault(record.Name) is not { } tracker)
            return;
        tracker.Probe = (record.LastChange, isReached);
        Enqueue(tracker);
    }

    private bool CouldReturn(NodeRecord record, TimeSpan now)
    {
        if (record.IsStatic || record is { IsSuspect: false, DownReason: not DownReason.Unanswered })
            return false;
        NodeInstance process = _trackers[record.Name].Registered(record.Instance, now);
        // A node that is down stops being unanswered with its next heartbeat, and waits for a connection from then on.
        bool isWaiting = record.IsSuspect ? process.IsUnanswered : record.Phase == NodePhase.Down && !process.IsUnanswered;
        return isWaiting && process.IsServing && !IsSilent(process, now);
    }

    /// <summary>Whether a heartbeat leaves an unanswered node as it is: the decision is pending, or a guard has kept the node.</summary>
    private bool StaysUnanswered(NodeRecord? record, NodeInstance process, Heartbeat heartbeat)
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
        NodeInstance process = _trackers[record.Name].Registered(record.Instance, now);
        bool isSilent = IsSilent(process, now) || process.Last is { Silent.IsEmpty: false };
        return isSilent && EjectionGuard.Hold(_state, record, logTimeNow, FailureEvidence.Unreachable) is null;
    }

    /// <summary>Whether an unanswered gale-node needs a connection of a replica, although its heartbeat says that it serves.</summary>
    private bool AwaitsConnection(NodeRecord record, NodeInstance process, Heartbeat last)
    {
        ImmutableArray<string> failing = last.NotServing.RemoveRange(last.Draining);
        bool hasNewerCheck = process.HasReportedFailure || record.Failing.Except(failing).Any();
        if (hasNewerCheck || Describes(process, record) is false)
            return false;
        NodeRecord returned = ProbedServices.AsReturned(record) with { NotServing = failing };
        foreach (ServiceRecord service in _state.ServicesOf(record))
        {
            if (service.CanServe(returned) && !HasOtherNode(service, record))
                return false;
        }

        return ProbedServices.OfUnanswered(_state, record).Where(ProbedServices.AllowsConnections).Any(s => returned.Passes(s.Name));
    }
}
