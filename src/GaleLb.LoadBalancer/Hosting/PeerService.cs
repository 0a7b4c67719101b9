using System.Net;
using GaleLb.Consensus.Wire;
using GaleLb.DataPlane;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Copies;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.LoadBalancer.Nodes.Discovery;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Nodes.Leader;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Records;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>The gRPC service for other replicas.</summary>
internal sealed class PeerService(
    PeerNetwork network, Action<Message> receive, CommandProposer proposer, MembershipService members, HeartbeatRegistry registry,
    UnansweredNodeMonitor unanswered, AddressLeader addresses, PeerAccess access,
    ILogger<PeerService> log) : Rpc.V1.PeerService.PeerServiceBase
{
    /// <summary>Null if this replica takes no copies of flows.</summary>
    public required FlowReceiver? Copies { get; init; }

    /// <summary>Null if this replica forwards no packets.</summary>
    public required IdleConnectionEnder? Idle { get; init; }

    public required LeaseHeartbeats Leases { get; init; }

    public required NodeUseSurveyor NodeUse { get; init; }

    public required HostResolver Hosts { get; init; }

    public required TrafficMeter Traffic { get; init; }

    public required ITrafficCounters Counters { get; init; }

    public required LocalConnections Connections { get; init; }

    public required RecordSearch Records { get; init; }

    public required ClusterChecks Checks { get; init; }

    /// <summary>Returns the thread for the calls of a method; null for those of Raft and leases, which stay in the thread pool.</summary>
    public static WorkThread? ThreadOf(string method) => method switch
    {
        nameof(Introduce) or nameof(Exchange) or nameof(Propose) or nameof(LeaseAddresses) => null,
        nameof(Observe) or nameof(LastHeard) or nameof(ReportUnanswered) or nameof(Connect) => Work.Nodes,
        nameof(CopyFlows) => Work.Copies,
        _ => Work.Peers,
    };

    public override Task<Introduction> Introduce(Introduction request, ServerCallContext context)
    {
        HttpContext http = context.GetHttpContext();
        if (!IPEndPoint.TryParse(request.Address, out _))
            throw new RpcException(new Status(StatusCode.InvalidArgument, $"address \"{request.Address}\": \"ip:port\" expected"));
        if (!access.IsOf(request.Address, http))
            throw access.Refuse(http, $"{access.Shown(http)} cannot introduce itself as {request.Address}");
        if (!network.IsStarted)
            throw new RpcException(new Status(StatusCode.Unavailable, "this replica is starting"));
        return Task.FromResult(network.Answer(request));
    }

    public override async Task<ExchangeSummary> Exchange(IAsyncStreamReader<RaftFrame> frames, ServerCallContext context)
    {
        MemberId caller = Caller(context);
        await foreach (RaftFrame frame in frames.ReadAllAsync(context.CancellationToken))
        {
            Message message;
            try
            {
                message = MessageCodec.Decode(frame.Message.Memory, frame.Extension.Memory);
            }
            catch (InvalidDataException error)
            {
                log.LogError("Replica {Peer} sent an invalid message: {Reason}", caller, error.Message);
                throw new RpcException(new Status(StatusCode.InvalidArgument, error.Message, error));
            }
            if (message.From != caller)
                throw access.Refuse(context.GetHttpContext(), $"a message from {message.From} arrived on the connection of {caller}");
            // A peer may be refused later, while its stream is open.
            PeerRecord? peer = network.Directory.Find(caller);
            if (peer is not { Refusal: null })
                throw new RpcException(new Status(StatusCode.FailedPrecondition, peer?.Refusal ?? "introduce yourself first"));
            network.Duplicates.Heard(caller);
            Take(caller, message, frame);
        }
        return new ExchangeSummary();
    }

    private void Take(MemberId caller, Message message, RaftFrame frame)
    {
        receive(message);
        try
        {
            if (frame.LeaseRequest is not null || frame.LeaseAnswer is not null)
                Leases.Received(caller, frame);
        }
        catch (FormatException error)
        {
            log.LogError("Replica {Peer} sent an invalid lease: {Reason}", caller, error.Message);
            throw new RpcException(new Status(StatusCode.InvalidArgument, $"lease: {error.Message}", error));
        }
        if (frame.Observations is { } nothing)
            registry.Delivered(caller, nothing);
    }

    public override async Task<ProposeResponse> Propose(ProposeRequest request, ServerCallContext context)
    {
        Caller(context);
        try
        {
            return ProposalMessages.Write(await proposer.ProposeHereAsync(request.Command.Memory, context.CancellationToken));
        }
        catch (InvalidDataException error)
        {
            throw new RpcException(new Status(StatusCode.InvalidArgument, error.Message, error));
        }
    }

    public override async Task<ProposeResponse> ChangeMembers(MembersRequest request, ServerCallContext context)
    {
        Caller(context);
        return ProposalMessages.Write(await members.CarryOutAsync(request, context.CancellationToken));
    }

    public override async Task Observe(
        IAsyncStreamReader<ObservationBatch> batches, IServerStreamWriter<ObservationAnswers> answers, ServerCallContext context)
    {
        MemberId caller = Caller(context);
        await foreach (ObservationBatch batch in batches.ReadAllAsync(context.CancellationToken))
            await answers.WriteAsync(registry.Receive(caller, batch), context.CancellationToken);
    }

    public override Task<LastHeardResponse> LastHeard(LastHeardRequest request, ServerCallContext context)
    {
        Caller(context);
        return Task.FromResult(registry.LastHeardHere());
    }

    public override Task<HeartbeatList> ListHeartbeats(HeartbeatListRequest request, ServerCallContext context)
    {
        Caller(context);
        return Task.FromResult(registry.List());
    }

    public override Task<ReplicaTraffic> ReadTraffic(TrafficRequest request, ServerCallContext context)
    {
        Caller(context);
        return Task.FromResult(Traffic.Read());
    }

    public override Task<BlockCounts> CountBlocked(BlockQuery request, ServerCallContext context)
    {
        Caller(context);
        return AnswerAsync(ClusterBlocks.CountHereAsync(request, Counters));
    }

    public override Task<ConnectionCounts> CountConnections(ConnectionQuery request, ServerCallContext context)
    {
        Caller(context);
        return AnswerAsync(Connections.CountAsync(request, context.CancellationToken));
    }

    public override Task<ConnectionCounts> EndConnections(ConnectionQuery request, ServerCallContext context) => AnswerAsync(
        Connections.EndAsync(request, $"replica {network.Directory.Find(Caller(context))?.Address}", context.CancellationToken));

    public override Task<ConnectionCounts> EndOldestConnections(ConnectionQuotas request, ServerCallContext context)
    {
        Caller(context);
        return AnswerAsync(Connections.EndOldestAsync(request, context.CancellationToken));
    }

    public override Task<SourceList> FindUsedSources(SourceList request, ServerCallContext context)
    {
        Caller(context);
        return AnswerAsync(Connections.FindUsedSourcesAsync(request, context.CancellationToken));
    }

    public override Task<RecordList> FindRecords(RecordQuery request, ServerCallContext context)
    {
        Caller(context);
        return AnswerAsync(Records.FindAsync(request, context.CancellationToken));
    }

    private static async Task<T> AnswerAsync<T>(Task<T> answer)
    {
        try
        {
            return await answer;
        }
        catch (FormatException error)
        {
            throw new RpcException(new Status(StatusCode.InvalidArgument, error.Message, error));
        }
        catch (DataPlaneException error)
        {
            throw new RpcException(new Status(StatusCode.Aborted, error.Message, error));
        }
    }

    public override Task<CheckList> ListChecks(CheckListRequest request, ServerCallContext context)
    {
        Caller(context);
        return Task.FromResult(Checks.ListHere(request));
    }

    public override async Task<UnansweredResponse> ReportUnanswered(UnansweredReport request, ServerCallContext context)
    {
        MemberId caller = Caller(context);
        if (request.Lost is { } lost)
            addresses.Compared(caller, FitnessCodec.ReadLost(lost));
        else
            await unanswered.ConsiderAsync(request.Nodes, context.CancellationToken);
        return new UnansweredResponse();
    }

    public override async Task<ConnectResponse> Connect(ConnectRequest request, ServerCallContext context)
    {
        Caller(context);
        return await unanswered.ConnectAsync(request, context.CancellationToken);
    }

    public override Task<NodeUseList> ReadNodeUse(NodeUseRequest request, ServerCallContext context)
    {
        Caller(context);
        return Task.FromResult(NodeUse.ReadHere());
    }

    public override Task<HostAddresses> ResolveHost(HostQuery request, ServerCallContext context)
    {
        Caller(context);
        return Hosts.AnswerAsync(request, context.CancellationToken);
    }

    public override async Task<AddressLeaseResponse> LeaseAddresses(AddressLeaseRequest request, ServerCallContext context)
    {
        MemberId caller = Caller(context);
        LeaseRequest asked;
        try
        {
            asked = LeaseCodec.Read(caller, request);
        }
        catch (FormatException error)
        {
            throw new RpcException(new Status(StatusCode.InvalidArgument, $"returned: {error.Message}", error));
        }

        return await addresses.AnswerAsync(asked, context.CancellationToken) is { } answer
            ? LeaseCodec.Write(answer)
            : throw new RpcException(new Status(StatusCode.Unavailable, "this replica does not lead"));
    }

    public override async Task CopyFlows(
        IAsyncStreamReader<FlowBatch> batches, IServerStreamWriter<FlowsCopied> answers, ServerCallContext context)
    {
        MemberId caller = Caller(context);
        if (Copies is null)
        {
            throw new RpcException(
                new Status(StatusCode.FailedPrecondition, "this replica takes no copies of flows: it forwards no packets"));
        }
        FlowReceiver.FlowIntake intake = Copies.Begin(caller);
        await foreach (FlowBatch batch in batches.ReadAllAsync(context.CancellationToken))
        {
            FlowsCopied answer;
            try
            {
                answer = intake.Take(batch);
            }
            catch (InvalidDataException error)
            {
                log.LogError("Replica {Peer} sent invalid flows: {Reason}", caller, error.Message);
                throw new RpcException(new Status(StatusCode.InvalidArgument, error.Message, error));
            }
            catch (TimeoutException error)
            {
                throw new RpcException(new Status(StatusCode.Aborted, error.Message, error));
            }
            catch (ObjectDisposedException error)
            {
                throw new RpcException(new Status(StatusCode.Unavailable, "this replica stops", error));
            }
            await answers.WriteAsync(answer, context.CancellationToken);
        }
    }

    public override Task<IdleTimes> ReadIdleTimes(IdleQuery request, ServerCallContext context)
    {
        Caller(context);
        return Task.FromResult(
            Idle?.Answer(request) ?? throw new RpcException(new Status(StatusCode.FailedPrecondition, "this replica forwards no packets")));
    }

    /// <summary>The member id of the calling peer, which must be accepted.</summary>
    private MemberId Caller(ServerCallContext context)
    {
        if (!MemberId.TryParse(context.RequestHeaders.GetValue(PeerLink.MemberHeader), out MemberId id))
        {
            throw new RpcException(
                new Status(
                    StatusCode.Unauthenticated,
                    $"the header {PeerLink.MemberHeader} names the calling member; it is missing or malformed"));
        }
        PeerRecord peer = network.Directory.Find(id)
            ?? throw new RpcException(new Status(StatusCode.FailedPrecondition, $"{id} is not known here: introduce yourself first"));
        if (peer.Refusal is { } refusal)
            throw new RpcException(new Status(StatusCode.FailedPrecondition, refusal));
        HttpContext http = context.GetHttpContext();
        if (!access.IsOf(peer.Address, http))
            throw access.Refuse(http, $"{id} is at {peer.Address}, but this call comes from {access.Shown(http)}");
        return id;
    }
}
