using System.Net;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Rest;
using GaleLb.LoadBalancer.Rest.Guards;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Resources;
using GaleLb.LoadBalancer.Rest.Responses;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Rest.Watching;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>The REST API: one class for each resource.</summary>
internal sealed class RestModule : IAsyncDisposable
{
    private readonly ReplicaContext _context;
    private readonly RestOptions _options;
    private readonly Action<ApiRoutes>[] _resources;

    /// <param name="callers">Null without TLS.</param>
    public RestModule(
        ReplicaContext context, DataPlaneModule plane, ClusterModule cluster, NodesModule nodes, FindingsModule findings,
        RestOptions options, AccessMonitor? callers)
    {
        (_context, _options) = (context, options);
        (IReplica replica, StateStore store, ReplicaFacts facts) = (context.Replica, context.Store, context.Facts);
        ReplicaParts parts = findings.Parts;
        TimeProvider time = context.Time;

        // Reading.
        Watchers = new WatchHub(options.Watching);
        store.WhenChanged(Watchers.Wake);
        EventStreamEndpoints watches = new(Watchers, replica, cluster.Contact, time, context.Log<EventStreamEndpoints>());
        StateReader states = new(replica, store, new ForwardingTableCache(plane.Tables), cluster.Contact, time);
        StatusSources status = new(
            facts.Fitness, facts.Findings, facts.Paths, facts.Sources, nodes.Sources, nodes.Machines, findings.Services);
        SlowReads slow = new();
        NodeConnections open = new(
            cluster.Connections, store, () => cluster.Survey.ReadProgress(new(plane.Tables.View.KernelIndex, context.Identity.IsWitness)),
            time);

        // Writing.
        Pending = new PendingChanges(store, replica, cluster.Proposer, cluster.Files, nodes.Checker.FindFailureOfChange, time)
        {
            UsualTimeout = options.ChecksTimeout,
        };
        ChangeReport endings = new(parts, SettingsInEffect.Of);
        Runner = new CommandRunner(cluster.Proposer, replica, states, cluster.Applied, Pending, endings, time);
        SurplusEnder surplus = new(() => store.State, cluster.Connections, time, context.Log<SurplusEnder>());

        // Checking definitions against this machine.
        SelfPorts selfPorts = new(nodes.Machines, () => plane.DataPlane.SelfAddresses);
        ReservedPorts reserved = new(plane.Options.ControlPorts, plane.Options.ProtectedPorts, plane.DataPlane.IsOwnAddress);
        ServiceRequestParser services = new(reserved, nodes.Machines, plane.DataPlane.L2Obstacle, replica, store);
        NodeRequestParser definitions = new(nodes.Access, nodes.LocalNodes, store);
        Obstacles = new DefinitionObstacles(services, definitions, nodes.Machines, selfPorts, nodes.LocalNodes, store);
        GroupGuard guard = new(selfPorts, nodes.LocalNodes, nodes.OwnPortsIn, nodes.Sources.MachineServers);

        _resources =
        [
            new StatusApi(parts, states, watches, options, status, time).Map,
            new ClusterApi(parts, cluster.Members, states, Runner, time).Map,
            new MemberDrainApi(parts, Runner, facts.Fitness, time).Map,
            new StateVersionApi(Runner).Map,
            new AccessApi(parts, options.Access.Tokens, callers, states, Runner).Map,
            new JoinApi(parts, options.Access.Tokens, nodes.Machines, Runner).Map,
            new BackupApi(parts, cluster.Recovery, context.File, cluster.Files, Runner, slow, time).Map,
            new RecoveryApi(parts, cluster.Recovery, slow, time).Map,
            new TrafficApi(cluster.Traffic).Map,
            new ConfigApi(parts, states, cluster.Files, Obstacles, Runner).Map,
            new GroupApi(parts, states, new GroupRequestParser(services, definitions, Obstacles, context.File), guard, Runner).Map,
            new GroupBindingApi(states, cluster.Controllers, Runner).Map,
            new GroupControllerApi(states, cluster.Controllers, context.Identity.IsWitness).Map,
            new PoolApi(states, nodes.Machines).Map,
            new ClaimApi(states, nodes.Machines, Runner).Map,
            new NodeApi(store, definitions, nodes.Heartbeats, plane.DataPlane, states, watches, Runner, cluster.Traffic, open).Map,
            new ServiceApi(services, selfPorts, nodes.LocalNodes, plane.DataPlane, states, Runner, facts.Findings).Map,
            new ServiceNodeApi(states, cluster.Connections, open, nodes.Checks, nodes.Heartbeats, facts.Findings, cluster.Controllers).Map,
            new ServiceStateApi(states, findings.Services, nodes.Heartbeats, facts.Findings).Map,
            new ClusterConnectionApi(states, cluster.Connections, new SurplusRequests(states, surplus)).Map,
            new ConnectionLogApi(states, cluster.Survey, plane.Records.Search, slow).Map,
            new AddressApi(context.Identity, replica, context.Network, plane.DataPlane, states, Runner, facts.Fitness, facts.Findings)
            {
                IsRouted = plane.Options.RoutesAddresses,
            }.Map,
            new BlockApi(new ClusterBlocks(cluster.Survey, plane.DataPlane), states, Runner).Map,
            new HistoryApi(store, states, watches, slow).Map,
            new PacketApi(store, plane.Tables, states, plane.DataPlane, plane.Options, plane.Capacity, slow).Map,
            new TraceApi(plane.Tables, plane.DataPlane, watches, time).Map,
        ];

        facts.Sources.AddWarnings(FindCertificateFaults);
        facts.Sources.AddWarnings(() => Pending.Findings);
        facts.Sources.AddWarnings(() => Finding.Each(FindingCode.NodePortIgnored, states.ConflictsIn(store.State).Warnings));
    }

    public DefinitionObstacles Obstacles { get; }

    public PendingChanges Pending { get; }

    public CommandRunner Runner { get; }

    public WatchHub Watchers { get; }

    /// <summary>Null before the start.</summary>
    public WebApplication? Server { get; private set; }

    public Task StartAsync()
    {
        Server = ApiServer.Build(
            _options, _context.Facts.Stop, _resources, ReadOwnAddresses, _context.DataPlane.WhenNetworkChanged, _context.Time,
            _context.Logging);
        return Server.StartAsync();
    }

    public ValueTask DisposeAsync() => Server?.DisposeAsync() ?? ValueTask.CompletedTask;

    private IEnumerable<IPAddress> ReadOwnAddresses() =>
        LocalInterface.ReadAddresses(_context.PlaneOptions.PrivateInterface).Except(_context.DataPlane.HeldAddresses);

    private IEnumerable<Finding> FindCertificateFaults()
    {
        if (_options.Certificate() is not { } own)
            yield break;
        foreach ((int position, string warning) in own.Warnings.Index())
            yield return new Finding(position < own.Faults ? FindingCode.CertificateFault : FindingCode.FileExposed, warning);
    }
}
