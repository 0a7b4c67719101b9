using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Cluster;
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
    public RestModule(
        RestOptions options, ClusterModule cluster, DataPlaneModule plane, NodesModule nodes, TimeProvider time, ILoggerFactory logging)
    {
        Watchers = new WatchHub(options.Watching);
        cluster.Store.WhenChanged(Watchers.Wake);
        EventStreamEndpoints watches = new(Watchers, cluster.Replica, cluster.Contact, time, logging.CreateLogger<EventStreamEndpoints>());
        StateReader states = new(
            cluster.Replica, cluster.Store, new ForwardingTableCache(() => plane.Tables.View), cluster.Contact, time);
        Pending = new(cluster.Store, cluster.Replica, cluster.Proposer, cluster.Files, nodes.Checker.FindFailureOfChange, time)
        {
            UsualTimeout = options.ChecksTimeout,
        };
        ReplicaParts parts = Parts = new(
            cluster.Identity, cluster.File, cluster.Store, cluster.Replica, cluster.Network, cluster.Contact, cluster.Settings,
            cluster.Digests, plane.DataPlane, plane.Options, plane.Tables, plane.Capacity, plane.Records, nodes.LocalNodes, plane.Missing);
        CommandRunner runner = new(cluster.Proposer, cluster.Replica, states, cluster.Applied, Pending, time)
        {
            Endings = new ChangeReport(parts, SettingsInEffect.Of),
        };
        MachineAddresses machines = nodes.Machines;
        SelfPorts selfPorts = new(machines, () => plane.DataPlane.SelfAddresses);
        ServiceRequestParser services = new(
            new ReservedPorts(plane.Options.ControlPorts, plane.Options.ProtectedPorts, plane.DataPlane.IsOwnAddress), machines,
            plane.DataPlane.L2Obstacle, () => cluster.Replica.Status.Membership, () => cluster.Store.State);
        NodeRequestParser definitions = new(nodes.Access, nodes.LocalNodes, () => cluster.Store.State);
        Obstacles = new DefinitionObstacles(services, definitions, machines, selfPorts, nodes.LocalNodes, () => cluster.Store.State);
        GroupGuard guard = new(selfPorts, nodes.LocalNodes, nodes.OwnPortsIn, nodes.Sources.MachineServers);
        SlowReads slow = new();
        NodeConnections open = new(
            cluster.Connections, () => cluster.Store.State,
            () => cluster.Survey.ReadProgress(new(plane.Tables.View.KernelIndex, cluster.Identity.IsWitness)), time);
        RestOptions status = options with { Sources = () => nodes.Sources.Problems, AddressUsers = machines.UsersIn };
        ServiceStates summaries = new(
            (node, service) => FailedCheck.Of(nodes.Checker.FindLastResult(node.Name, service), nodes.Heartbeats.Of(node.Name)));
        Findings = new FindingSources(parts, options, cluster, nodes, Pending, states, new ServiceFaults(summaries, time));
        Server = ApiServer.Build(
            options,
            [
                new StatusApi(parts, states, watches, status, () => Findings.OfWarnings.SelectMany(find => find()), time).Map,
                new ClusterApi(parts, cluster.Members, states, runner, time).Map,
                new MemberDrainApi(parts, runner, options.Fitness, time).Map,
                new StateVersionApi(runner).Map,
                new AccessApi(parts, options.Access.Tokens, options.Callers, states, runner).Map,
                new BackupApi(parts, options.Recovery, runner, slow, time).Map,
                new RecoveryApi(parts, options.Recovery, slow, time).Map,
                new TrafficApi(cluster.Traffic).Map,
                new ConfigApi(parts, states, cluster.Files, Obstacles, runner).Map,
                new GroupApi(parts, states, new GroupRequestParser(services, definitions, Obstacles, cluster.File), guard, runner).Map,
                new GroupBindingApi(states, cluster.Controllers, runner).Map,
                new GroupControllerApi(states, cluster.Controllers, cluster.Identity.IsWitness).Map,
                new PoolApi(states, machines).Map,
                new ClaimApi(states, machines, runner).Map,
                new NodeApi(
                    cluster.Store, definitions, nodes.Heartbeats, plane.DataPlane, states, watches, runner, cluster.Traffic, open).Map,
                new ServiceApi(services, selfPorts, nodes.LocalNodes, plane.DataPlane, states, runner, options.Findings).Map,
                new ServiceNodeApi(states, cluster.Connections, open, nodes.Checks, nodes.Heartbeats) { Findings = options.Findings }.Map,
                new ServiceStateApi(states, summaries, nodes.Heartbeats, options.Findings).Map,
                new ClusterConnectionApi(states, cluster.Connections).Map,
                new ConnectionLogApi(states, cluster.Survey, plane.Records.Search, slow).Map,
                new AddressApi(cluster.Identity, cluster.Replica, cluster.Network, plane.DataPlane, states, runner, options.Fitness)
                {
                    IsRouted = plane.Options.RoutesAddresses,
                }.Map,
                new BlockApi(plane.DataPlane, states, runner).Map,
                new HistoryApi(cluster.Store, states, watches, slow).Map,
                new PacketApi(cluster.Store, plane.Tables, states, plane.DataPlane, plane.Options, plane.Capacity, slow).Map,
                new TraceApi(plane.Tables, plane.DataPlane, watches, time).Map,
            ],
            () => LocalInterface.ReadAddresses(plane.Options.PrivateInterface).Except(plane.DataPlane.HeldAddresses),
            plane.DataPlane.WhenNetworkChanged,
            time,
            logging);
    }

    public DefinitionObstacles Obstacles { get; }

    public FindingSources Findings { get; }

    public ReplicaParts Parts { get; }

    public PendingChanges Pending { get; }

    public WatchHub Watchers { get; }

    public WebApplication Server { get; }

    public ValueTask DisposeAsync() => Server.DisposeAsync();
}
