using System.Net;
using GaleLb.Rpc.Security;
using GaleLb.Rpc.Server;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Google.Protobuf;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>Mocks another replica with real gRPC on loopback. A test sets its answers.</summary>
internal sealed class PeerDouble : PeerService.PeerServiceBase, IAsyncDisposable
{
    private readonly RpcServer _server;

    private PeerDouble(MemberId id, TlsIdentity? tls)
    {
        Id = id;
        _server = new RpcServer(
            new RpcServerOptions { EndPoints = [new IPEndPoint(IPAddress.Loopback, 0)], Tls = tls, Time = new ManualTime() },
            binder => PeerService.BindService(binder, this));
    }

    public MemberId Id { get; }

    public string Address => _server.EndPoints.Single().ToString();

    /// <summary>The time of the last heartbeat by node, or null to reject the request.</summary>
    public LastHeardResponse? Heard { get; set; } = new();

    /// <summary>The heartbeats of all nodes, which a leader lists. Null: the replica runs a release that cannot list them.</summary>
    public HeartbeatList? Listed { get; set; }

    /// <summary>The traffic of the replica. Null: it runs a release that does not measure any.</summary>
    public ReplicaTraffic? Traffic { get; set; }

    /// <summary>What the replica forwards to drained nodes. Null: it runs a release that cannot tell.</summary>
    public NodeUseList? Use { get; set; }

    /// <summary>Handles an open stream of observations.</summary>
    public Func<IAsyncEnumerable<ObservationBatch>, IServerStreamWriter<ObservationAnswers>, Task> Observed { get; set; } =
        (_, _) => throw new RpcException(new Status(StatusCode.FailedPrecondition, "does not lead"));

    /// <summary>Handles an open stream of flows. Null: the replica takes none, or does not know of them.</summary>
    public Func<IAsyncEnumerable<FlowBatch>, IServerStreamWriter<FlowsCopied>, Task>? Copied { get; set; }

    /// <summary>Whether it takes the flows of L2 and L3 in place of those of L4.</summary>
    public bool TakesDirectFlows { get; set; }

    /// <summary>Called for each introduction of another replica.</summary>
    public Action Introduced { get; set; } = () => { };

    /// <summary>Called for each stream of Raft messages, which ends with the task.</summary>
    public Func<Task> Exchanged { get; set; } = () => Task.Delay(Timeout.Infinite);

    /// <summary>Answers proposals, lease requests, and calls about connections and unanswered nodes.</summary>
    public Func<IMessage, IMessage> Called { get; set; } = _ => throw new RpcException(new Status(StatusCode.Unimplemented, ""));

    /// <summary>Called with each message of Raft, and the address and port from which it came.</summary>
    public Func<RaftFrame, string, Task> Received { get; set; } = (_, _) => Task.CompletedTask;

    public static async Task<PeerDouble> StartAsync(MemberId id, TlsIdentity? tls = null)
    {
        PeerDouble peer = new(id, tls);
        await peer._server.StartAsync();
        return peer;
    }

    public Introduction Introduction => new()
    {
        MemberId = Id.Value,
        Address = Address,
        Consensus = "dotnext",
        StateVersionMax = State.ClusterState.StateVersionMax,
        TakesFlows = Copied is not null && !TakesDirectFlows,
        TakesDirectFlows = TakesDirectFlows,
        TakesEmptyBatches = true,
    };

    public override Task<Introduction> Introduce(Introduction request, ServerCallContext context)
    {
        Introduced();
        return Task.FromResult(Introduction);
    }

    public override async Task<ExchangeSummary> Exchange(IAsyncStreamReader<RaftFrame> frames, ServerCallContext context)
    {
        using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken);
        Task exchanged = Exchanged(), reading = ReadAsync();
        Task first = await Task.WhenAny(exchanged, reading);
        // Kestrel reuses the objects of a stream. A read that outlasts this call would break the next one.
        await ended.CancelAsync();
        await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await first;
        return new ExchangeSummary();

        async Task ReadAsync()
        {
            await foreach (RaftFrame frame in frames.ReadAllAsync(ended.Token))
                await Received(frame, context.Peer);
        }
    }

    public override Task Observe(
        IAsyncStreamReader<ObservationBatch> batches, IServerStreamWriter<ObservationAnswers> answers, ServerCallContext context) =>
        Observed(batches.ReadAllAsync(context.CancellationToken), answers);

    public override Task CopyFlows(
        IAsyncStreamReader<FlowBatch> batches, IServerStreamWriter<FlowsCopied> answers, ServerCallContext context) =>
        Copied is { } copied ? copied(batches.ReadAllAsync(context.CancellationToken), answers) : base.CopyFlows(batches, answers, context);

    public override Task<LastHeardResponse> LastHeard(LastHeardRequest request, ServerCallContext context) => Heard is { } heard
        ? Task.FromResult(heard)
        : throw new RpcException(new Status(StatusCode.FailedPrecondition, "introduce yourself first"));

    public override Task<HeartbeatList> ListHeartbeats(HeartbeatListRequest request, ServerCallContext context) =>
        Listed is { } listed ? Task.FromResult(listed) : base.ListHeartbeats(request, context);

    public override Task<ReplicaTraffic> ReadTraffic(TrafficRequest request, ServerCallContext context) =>
        Traffic is { } traffic ? Task.FromResult(traffic) : base.ReadTraffic(request, context);

    public override Task<NodeUseList> ReadNodeUse(NodeUseRequest request, ServerCallContext context) =>
        Use is { } use ? Task.FromResult(use) : base.ReadNodeUse(request, context);

    public override Task<IdleTimes> ReadIdleTimes(IdleQuery request, ServerCallContext context) =>
        Task.FromResult((IdleTimes)Called(request));

    public override Task<HostAddresses> ResolveHost(HostQuery request, ServerCallContext context) =>
        Task.FromResult((HostAddresses)Called(request));

    public override Task<ProposeResponse> Propose(ProposeRequest request, ServerCallContext context) =>
        Task.FromResult((ProposeResponse)Called(request));

    public override Task<AddressLeaseResponse> LeaseAddresses(AddressLeaseRequest request, ServerCallContext context) =>
        Task.FromResult((AddressLeaseResponse)Called(request));

    public override Task<UnansweredResponse> ReportUnanswered(UnansweredReport request, ServerCallContext context) =>
        Task.FromResult((UnansweredResponse)Called(request));

    public override Task<ConnectResponse> Connect(ConnectRequest request, ServerCallContext context) =>
        Task.FromResult((ConnectResponse)Called(request));

    public override Task<ConnectionCounts> CountConnections(ConnectionQuery request, ServerCallContext context) =>
        Task.FromResult((ConnectionCounts)Called(request));

    public override Task<ConnectionCounts> EndConnections(ConnectionQuery request, ServerCallContext context) =>
        Task.FromResult((ConnectionCounts)Called(request));

    public override Task<ConnectionCounts> EndOldestConnections(ConnectionQuotas request, ServerCallContext context) =>
        Task.FromResult((ConnectionCounts)Called(request));

    public override Task<SourceList> FindUsedSources(SourceList request, ServerCallContext context) =>
        Task.FromResult((SourceList)Called(request));

    public ValueTask DisposeAsync() => _server.DisposeAsync();
}
