using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Platform;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.V1;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Nodes.Leader;

/// <summary>
/// The periodic work of the leader. It bootstraps the state of a new cluster, raises the state version once all members support it, and
/// proposes the decisions about nodes. Safety does not depend on it: each command is checked again when it is applied, so two leaders do no
/// harm.
/// </summary>
internal sealed class LeaderLoop(
    IReplica replica, StateStore store, SynchronizedHealthEvaluator health, HeartbeatRegistry registry, CommandProposer proposer,
    PeerNetwork network, ClusterUpkeep upkeep, TimeProvider time, ILogger<LeaderLoop> log)
    : PeriodicWork(WorkThread.Interval, time, log, Work.Nodes)
{
    private static readonly TimeSpan LastHeardTimeout = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan BarrierTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The term for which this replica has become leader here; null while it follows.</summary>
    private Term? _leads;

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        ReplicaStatus status = replica.Status;
        if (status.Role != RaftRole.Leader)
        {
            health.Follow();
            _leads = null;
            await upkeep.RaiseThroughLeaderAsync(status, stop);
            return;
        }
        if (_leads != status.Term && !await BecomeLeaderAsync(status.Term, stop))
            return;
        if (!store.State.IsBootstrapped)
        {
            await upkeep.BootstrapAsync(stop);
            return;
        }
        await upkeep.AdvanceAsync(status, stop);
        registry.ConfirmChecks();
        foreach (Command entry in Batch.Pack(health.Decide(status.Membership.Quorum)))
        {
            if (await proposer.ProposeDecisionAsync(new CommandEnvelope(entry), DecisionTexts.General, Log, stop) is null)
                health.Lost(entry is Batch batch ? batch.Commands : [entry]);
        }
    }

    /// <summary>Waits until this leader has applied all entries of earlier ones, then starts to decide about nodes.</summary>
    private async Task<bool> BecomeLeaderAsync(Term term, CancellationToken stop)
    {
        using TimeLimit timeout = new(BarrierTimeout, Time, stop);
        try
        {
            if ((await replica.ReadBarrierAsync(timeout.Token)).Index is null || replica.Status.Term != term)
                return false;
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            // No majority answered in time. The next round tries again.
            return false;
        }
        LastHeardResponse?[] others = await Task.WhenAll(network.Links.Select(link => AskLastHeardAsync(link, term, stop)));
        IEnumerable<MemberId> otherMembers =
            replica.Status.Membership.Members.Where(m => m.Id != network.Self && !m.Vacant).Select(m => m.Id);
        health.BecomeLeader(
            others.OfType<LastHeardResponse>().Append(registry.LastHeardHere()), complete: !others.Contains(null), otherMembers);
        _leads = term;
        return true;
    }

    /// <summary>Asks a replica when it last received a heartbeat of each node. Returns null if it does not answer.</summary>
    private async Task<LastHeardResponse?> AskLastHeardAsync(PeerLink link, Term term, CancellationToken stop)
    {
        LastHeardRequest request = new() { Term = term.Value };
        try
        {
            return await link.CallAsync((peer, options) => peer.LastHeardAsync(request, options), LastHeardTimeout, Time, stop);
        }
        catch (RpcException error)
        {
            // Its nodes get a full checks_timeout instead.
            Log.LogInformation(
                "Replica {Address} did not report the heartbeats that it received: {Status}", link.Address, error.Status.Describe());
            return null;
        }
    }
}
