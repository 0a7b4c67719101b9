using GaleLb.Consensus;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>
/// Passes changes of the replica's status to the parts that depend on it: streams, links, clock, readiness, dead_man and the log.
/// </summary>
internal sealed class ReplicaStatusMonitor(ReplicaContext context, DataPlaneModule plane, ClusterModule cluster, NodesModule nodes)
    : PeriodicWork(WorkThread.Interval, context.Time, context.Log<ReplicaStatusMonitor>(), Work.Leases)
{
    private (RaftRole Role, Term Term, MemberId Leader) _lastLogged;
    private string? _waiting;
    private Task<ReadResult>? _catchingUp;

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        ReplicaStatus status = context.Replica.Status;
        cluster.Contact.Set(status.LeaderContact, Patience());
        context.Store.Clock.Run(status.LeaderContact);
        context.Store.Clock.Reach(context.Network.LogTimeOf(status.Leader));
        context.Network.Follow(status);
        CatchUp(status, stop);
        // During an election, no other replica would serve nodes better, and thousands of new streams would only add work.
        bool keepsNodes = !nodes.Contact.Lost.IsCancellationRequested && context.Network.IsElecting(status);
        // Nodes need both directions: this replica must hear the leader, and the leader must receive heartbeats from this replica.
        // From an old state, they would learn that services are gone, and remove their addresses.
        bool servesNodes = context.Facts.CatchUp.IsDone && status.LeaderContact && nodes.Forwarder.Delivers;
        nodes.Contact.Set(servesNodes || keepsNodes, Patience());
        plane.Readiness.NoteTable(plane.Tables.View);
        if (status.LeaderContact)
            plane.DataPlane.ConfirmControl();
        LogChanges(status);
        return ValueTask.CompletedTask;
    }

    /// <summary>
    /// How long contact may be lost before streams end. Nodes then still have most of checks_timeout to reach another replica.
    /// </summary>
    private TimeSpan Patience() => TimeSpan.FromMilliseconds(context.Store.State.NodeHealth.ChecksTimeoutMs / 4.0);

    /// <summary>
    /// After a start, the kernel may have a newer table than this replica's state. So nothing is written to the kernel before a read
    /// barrier has passed. The commit index of the leader's first heartbeat is not enough: it includes only what this log matches.
    /// </summary>
    private void CatchUp(ReplicaStatus status, CancellationToken stop)
    {
        if (context.Facts.CatchUp.IsDone || !status.LeaderContact)
            return;
        if (_catchingUp is { IsCompletedSuccessfully: true, Result.Index: { } index })
        {
            context.Facts.CatchUp.Publish(index);
            plane.Tables.Release();
        }
        else if (_catchingUp is null or { IsCompleted: true })
        {
            _catchingUp = context.Replica.ReadBarrierAsync(stop);
            _ = WakeAfterAsync(_catchingUp);
        }
    }

    /// <summary>Only success ends the wait for the next round: without a leader, a barrier may fail at once, again and again.</summary>
    private async Task WakeAfterAsync(Task<ReadResult> barrier)
    {
        if ((await barrier).Index is not null)
            Wake();
    }

    private void LogChanges(ReplicaStatus status)
    {
        string? waiting = status.Bootstrap.Waiting ? context.Network.ExplainBootstrap(status).Reason : null;
        if (waiting != _waiting)
        {
            if (waiting is not null)
                Log.LogInformation("Waiting: {Reason}", waiting);
            _waiting = waiting;
        }
        (RaftRole, Term, MemberId) now = (status.Role, status.Term, status.Leader);
        if (now == _lastLogged)
            return;
        _lastLogged = now;
        if (status.Role == RaftRole.Leader)
        {
            Log.LogInformation("Leads in term {Term}", status.Term);
        }
        else if (!status.Leader.IsNone)
        {
            Log.LogInformation(
                "Follows {Leader} ({Address}) in term {Term}", status.Leader,
                status.Membership.Find(status.Leader)?.Address ?? "address not known yet", status.Term);
        }
    }
}
