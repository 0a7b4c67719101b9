using System.Threading.Channels;
using GaleLb.Configuration.Options;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>The modules of one replica, and the orders in which they are built, started and stopped.</summary>
/// <remarks>
/// The modules are in one of these states:
/// <list type="bullet">
/// <item>Built: all parts know each other. No port is open and no round runs, so a test can run single rounds.</item>
/// <item>Started: the ports are open, and the engine and all periodic work run.</item>
/// <item>Disposed: no part uses the engine or the data plane any more, and their owner may close them.</item>
/// </list>
/// </remarks>
internal sealed class ReplicaModules : IAsyncDisposable
{
    private readonly ReplicaContext _context;
    private readonly SecurityModule _security;
    private readonly WorkList _observers;
    private readonly MonitorsModule _monitors;
    private readonly RpcModule _rpc;

    public ReplicaModules(ReplicaContext context, SecurityModule security, RestOptions rest)
    {
        _context = context;
        _security = security;
        _observers = new WorkList(context.Environment.Observers);
        context.Facts.Tokens.Follow(context.Replica);

        Plane = new DataPlaneModule(context);
        Cluster = new ClusterModule(context, Plane);
        Nodes = new NodesModule(context, Plane, Cluster, security.Nodes);
        Findings = new FindingsModule(context, Plane, Cluster, Nodes);
        Addresses = new AddressModule(context, Plane, Cluster, Findings.Paths);
        _monitors = new MonitorsModule(context, Plane, Cluster, Nodes, Addresses, Findings.Paths);
        Rest = new RestModule(context, Plane, Cluster, Nodes, Findings, rest, security.Monitor);
        _rpc = new RpcModule(context, security, Plane, Cluster, Nodes, Addresses, _monitors);
        Reloads = new ReloadModule(context, security, Cluster, Rest, Addresses.Floating);

        Report = new ReplicaReport(context, Plane, Cluster, Findings.Board, security.Monitor);
    }

    public DataPlaneModule Plane { get; }

    public ClusterModule Cluster { get; }

    public NodesModule Nodes { get; }

    public FindingsModule Findings { get; }

    public AddressModule Addresses { get; }

    public RestModule Rest { get; }

    public ReloadModule Reloads { get; }

    public ReplicaReport Report { get; }

    /// <summary>Opens the ports, and then starts the engine and the work that depends on it.</summary>
    /// <param name="hangups">Has an item when SIGHUP has arrived.</param>
    public async Task StartAsync(Endpoints endpoints, ChannelReader<bool> hangups)
    {
        LoadBalancerOptions options = _context.File.Started;
        _security.Start();
        Plane.Start();
        _observers.Start();
        Cluster.Versions.Load(options.Quorum.DataDirectory, _context.Replica.Status.LastIndex);

        await _rpc.StartAsync(endpoints);
        await Rest.StartAsync();
        _security.StartAccess(options.PrivateInterface.ApiPort);

        Cluster.Connect(Report);
        Cluster.Start();
        Nodes.Start();
        Addresses.Start();
        _monitors.Start();
        Reloads.Start(hangups);
        Findings.Start();
    }

    public async ValueTask DisposeAsync()
    {
        // The ports wait seconds for a dead caller. Meanwhile all nodes seem silent and the maps are closed, so nothing may judge them.
        if (Findings.Paths is { } paths)
            await paths.DisposeAsync();
        await Nodes.LeaderLoop.DisposeAsync();
        await Reloads.DisposeAsync();
        await _monitors.DisposeAsync();

        await _security.StopAccessAsync();
        await _rpc.DisposeAsync();
        await Rest.DisposeAsync();

        // Calls that came through the ports have used these.
        await Addresses.DisposeAsync();
        await _monitors.Unanswered.DisposeAsync();
        await Findings.DisposeAsync();
        await Nodes.DisposeAsync();
        await _observers.DisposeAsync();
        await Cluster.DisposeAsync();
        await Plane.DisposeAsync();
    }
}
