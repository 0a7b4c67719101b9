using GaleLb.Configuration.Options;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes;
using GaleLb.LoadBalancer.Nodes.Leader;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>The work that watches the other modules: for dead and failed nodes, for this replica's role, and for changes to log.</summary>
internal sealed class MonitorsModule : IAsyncDisposable
{
    private readonly WorkList _work;

    /// <param name="paths">Null if this replica watches no paths.</param>
    public MonitorsModule(
        ReplicaContext context, DataPlaneModule plane, ClusterModule cluster, NodesModule nodes, AddressModule addresses,
        PathWatcher? paths)
    {
        (IReplica replica, StateStore store, TimeProvider time) = (context.Replica, context.Store, context.Time);
        PathProber prober = new(plane.DataPlane.Paths, time);
        LifeDiagnosis inUse = new(plane.Tables, store, prober, time);
        FailedNodeDiagnosis failed = new(plane.Tables, store, new PortProber(plane.DataPlane, time), paths?.Suspects);
        ReachProber reach = new(plane.Tables, store, prober, PathProber.ConnectAsync, time);
        ConnectSurvey connects =
            new(context.Network, inUse, failed, paths is { Compares: true } ? reach : null, time, context.Log<ConnectSurvey>());
        LostNodesMonitor? lost = paths is not { Compares: true } ? null : new(
            replica, context.Network, addresses.Leader, plane.DataPlane.ReadUnansweredNodes, paths, reach, connects, time,
            context.Log<LostNodesMonitor>());
        Unanswered = new UnansweredNodeMonitor(
            replica, context.Network, nodes.Health, plane.DataPlane.ReadUnansweredNodes, connects, time,
            context.Log<UnansweredNodeMonitor>());
        bool keeps = context.File.Started.PublicInterface.WithoutQuorum == QuorumLoss.Keep;
        ILogger<WriterFenceLeader> fenceLog = context.Log<WriterFenceLeader>();
        _work = new WorkList(
            new WriterLease(replica, plane.Tables, plane.DataPlane, keeps, time, context.Log<WriterLease>()),
            new WriterFenceLeader(
                replica, store, context.Network.Directory.IsWitness,
                (command, stop) => cluster.Proposer.ProposeDecisionAsync(new(command), DecisionTexts.General, fenceLog, stop), keeps, time,
                fenceLog),
            new FailedNodeMonitor(ofSuspects: false, replica, nodes.Health, connects, time, context.Log<FailedNodeMonitor>()),
            new FailedNodeMonitor(ofSuspects: true, replica, nodes.Health, connects, time, context.Log<FailedNodeMonitor>()),
            new ClosedPortMonitor(replica, nodes.Health, connects, time, context.Log<ClosedPortMonitor>()),
            lost,
            new ReplicaStatusMonitor(context, plane, cluster, nodes),
            new NodeChangeLog(store, context.Facts.CatchUp, time, context.Log<NodeChangeLog>()),
            new LeadershipHandover(replica, store, context.Facts.Fitness, time, context.Log<LeadershipHandover>()));
    }

    /// <summary>It also answers other replicas, so it is stopped separately, after their port.</summary>
    public UnansweredNodeMonitor Unanswered { get; }

    public void Start()
    {
        Unanswered.Start();
        _work.Start();
    }

    public ValueTask DisposeAsync() => _work.DisposeAsync();
}
