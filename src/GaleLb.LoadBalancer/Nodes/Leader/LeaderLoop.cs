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
/// Proposes the leader's decisions about nodes, such as registering or blacklisting one. <see cref="SynchronizedHealthEvaluator"/> makes
/// them. Each round first lets <see cref="ClusterUpkeep"/> propose what concerns the whole cluster.
/// </summary>
/// <remarks>
/// The loop runs on every replica, in one of these states:
/// <list type="bullet">
/// <item>Following: this replica does not lead. <see cref="_leads"/> is null, and the loop decides nothing about nodes.</item>
/// <item>Taking over: it leads in another term than <see cref="_leads"/>. Its state may be old, so the loop proposes nothing.</item>
/// <item>Bootstrapping: it has taken over, but the cluster has no settings yet. The loop proposes only the bootstrap.</item>
/// <item>Leading: it has applied all entries of earlier leaders, and has asked the other replicas for their last heartbeats.</item>
/// </list>
/// Each command is checked again when it is applied, so two replicas that both act as the leader do no harm.
/// </remarks>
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
        await DecideAboutNodesAsync(status.Membership.Quorum, stop);
    }

    /// <summary>Proposes the changes of nodes that are due. The next round decides again about those that were not committed.</summary>
    private async ValueTask DecideAboutNodesAsync(int quorum, CancellationToken stop)
    {
        registry.ConfirmChecks();
        foreach (Command entry in Batch.Pack(health.Decide(quorum)))
        {
            if (await proposer.ProposeDecisionAsync(new CommandEnvelope(entry), DecisionTexts.General, Log, stop) is null)
                health.Lost(entry is Batch batch ? batch.Commands : [entry]);
        }
    }

    /// <summary>Waits until this leader has applied all entries of earlier ones, then starts to decide about nodes.</summary>
    /// <returns>False if no majority has confirmed that this replica leads in <paramref name="term"/>.</returns>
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
        LastHeardResponse?[] others = await Task.WhenAll(network.Links.Select(link => AskLastHeardAsync(link, stop)));
        IEnumerable<MemberId> otherMembers =
            replica.Status.Membership.Members.Where(m => m.Id != network.Self && !m.Vacant).Select(m => m.Id);
        health.BecomeLeader(
            others.OfType<LastHeardResponse>().Append(registry.LastHeardHere()), complete: !others.Contains(null), otherMembers);
        _leads = term;
        return true;
    }

    /// <summary>Asks a replica when it last received a heartbeat of each node. Returns null if it does not answer.</summary>
    private async Task<LastHeardResponse?> AskLastHeardAsync(PeerLink link, CancellationToken stop)
    {
        try
        {
            return await link.CallAsync(
                (peer, options) => peer.LastHeardAsync(new LastHeardRequest(), options), LastHeardTimeout, Time, stop);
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
