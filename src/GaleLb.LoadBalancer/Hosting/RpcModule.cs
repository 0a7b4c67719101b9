using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.Server;
using Grpc.Core;
using Grpc.Health.V1;
using Grpc.HealthCheck;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>The gRPC ports: one for nodes, and one for the other replicas.</summary>
internal sealed class RpcModule : IAsyncDisposable
{
    private readonly ReplicaContext _context;
    private readonly SecurityModule _security;
    private readonly NodesModule _nodes;
    private readonly PeerAccess _peerAccess;
    private readonly PeerService _peerService;
    private readonly ILogger _log;
    private readonly Stack<RpcServer> _servers = new();

    public RpcModule(
        ReplicaContext context, SecurityModule security, DataPlaneModule plane, ClusterModule cluster, NodesModule nodes,
        AddressModule addresses, MonitorsModule monitors)
    {
        (_context, _security, _nodes) = (context, security, nodes);
        _log = context.Logging.CreateLogger("gale-lb");
        PeerNetwork network = context.Network;
        _peerAccess = new PeerAccess(
            context.Identity, context.Replica, () => network.Guests, security.Tls is not null, security.Refusals,
            security.Monitor?.Callers, network.UnknownMembers.Add);
        _peerService = new PeerService(
            network, message => context.Replica.Receive(message), cluster.Proposer, cluster.Members, nodes.Registry, monitors.Unanswered,
            addresses.Leader, _peerAccess, context.Log<PeerService>())
        {
            NodeUse = nodes.NodeUse,
            Hosts = nodes.Hosts,
            Checks = nodes.Checks,
            Copies = addresses.Copies,
            Idle = addresses.Idle,
            Leases = addresses.Heartbeats,
            Traffic = plane.Traffic,
            Counters = plane.DataPlane,
            Connections = plane.Connections,
            Records = plane.Records.Search,
        };
    }

    /// <summary>Does the one-time work of the gRPC server on another thread, so that the ports open sooner.</summary>
    public static Task PrepareAsync(TimeProvider time) => Work.Background.RunAsync(
        () => RpcServer.PrepareAsync(binder => Health.BindService(binder, new HealthServiceImpl()), time));

    public async Task StartAsync(Endpoints endpoints)
    {
        await ServeAsync(OptionsForNodes(endpoints), binder => Rpc.V1.NodeService.BindService(binder, _nodes.Service));
        await ServeAsync(OptionsForPeers(endpoints), binder => Rpc.V1.PeerService.BindService(binder, _peerService));
    }

    public async ValueTask DisposeAsync()
    {
        while (_servers.TryPop(out RpcServer? server))
            await server.DisposeAsync();
    }

    private RpcServerOptions OptionsForNodes(Endpoints endpoints) => new()
    {
        EndPoints = endpoints.Node,
        Time = _context.Time,
        Tls = _security.Tls,
        TlsRefused = _security.Refusals.OfHandshakes(ListenerKind.Node),
        RequiresCertificate = _security.Tokens is null,
        Authorize = _security.Nodes.Check,
        ConfigureServices = _nodes.Admission.AddTo,
        Dispatch = static (_, call) => Work.Nodes.RunAsync(call),
        Failed = LogFailure,
        MessageBytesMax = NodeAccess.MessageBytesMax,
    };

    private RpcServerOptions OptionsForPeers(Endpoints endpoints) => new()
    {
        EndPoints = endpoints.Peer,
        Time = _context.Time,
        Tls = _security.Tls,
        TlsRefused = _security.Refusals.OfHandshakes(ListenerKind.Peer),
        Authorize = _peerAccess.Check,
        Dispatch = static (method, call) => PeerService.ThreadOf(method)?.RunAsync(call) ?? call(),
        Failed = LogFailure,
        ConnectionsMax = 256,
        CallsMax = 1024,
        MessageBytesMax = ReplicaIdentity.PeerMessageBytesMax,
    };

    private async Task ServeAsync(RpcServerOptions options, Action<ServiceBinderBase> service)
    {
        HealthServiceImpl health = new();
        health.SetStatus("", HealthCheckResponse.Types.ServingStatus.Serving);
        RpcServer server = new(options, service, binder => Health.BindService(binder, health));
        _servers.Push(server);
        await server.StartAsync();
    }

    private void LogFailure(string method, Exception error) => _log.LogError(error, "{Method} failed", method);
}
