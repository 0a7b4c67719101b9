using System.Net;
using System.Threading.Channels;
using GaleLb.Rpc.Server;
using GaleLb.Rpc.V1;
using Grpc.Core;

namespace GaleLb.Node.Tests.Support;

/// <summary>Mocks a replica for a node with real gRPC on loopback. A test sets its answers.</summary>
internal sealed class FakeReplica : NodeService.NodeServiceBase, IAsyncDisposable
{
    private readonly RpcServer _server;
    private readonly CancellationTokenSource _ended = new();
    private Status _ending;

    private FakeReplica() =>
        _server = new RpcServer(
            new RpcServerOptions { EndPoints = [new IPEndPoint(IPAddress.Loopback, 0)], Time = new ManualTime() },
            binder => NodeService.BindService(binder, this));

    public int Port => _server.EndPoints[0].Port;

    public GetConfigResponse Config { get; set; } = new() { ClusterId = "c1", HeartbeatIntervalMs = 1000 };

    /// <summary>All received heartbeats in order.</summary>
    public Channel<HeartbeatRequest> Heard { get; } = Channel.CreateUnbounded<HeartbeatRequest>();

    /// <summary>Creates the answer to a heartbeat, or null to send none.</summary>
    public Func<HeartbeatRequest, HeartbeatResponse?> Answer { get; set; } =
        heartbeat => new HeartbeatResponse { Sequence = heartbeat.Sequence, State = NodeState.Probing, HeartbeatIntervalMs = 1000 };

    /// <summary>The error that GetConfig returns, or null to return the configuration.</summary>
    public Status? Refusal { get; set; }

    /// <summary>Called for each GetConfig request, which is answered when the task completes.</summary>
    public Func<Task> Configuring { get; set; } = () => Task.CompletedTask;

    public int Calls;

    public static async Task<FakeReplica> StartAsync()
    {
        FakeReplica replica = new();
        await replica._server.StartAsync();
        return replica;
    }

    /// <summary>Waits for the next heartbeat.</summary>
    public Task<HeartbeatRequest> NextAsync() => Heard.Reader.ReadAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(60));

    /// <summary>Ends all current and future streams with a status.</summary>
    public void End(Status status)
    {
        _ending = status;
        _ended.Cancel();
    }

    public override async Task<GetConfigResponse> GetConfig(GetConfigRequest request, ServerCallContext context)
    {
        Interlocked.Increment(ref Calls);
        await Configuring().WaitAsync(context.CancellationToken);
        return Refusal is { } refusal ? throw new RpcException(refusal) : Config;
    }

    public override async Task Heartbeat(
        IAsyncStreamReader<HeartbeatRequest> requests, IServerStreamWriter<HeartbeatResponse> responses, ServerCallContext context)
    {
        using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(_ended.Token, context.CancellationToken);
        try
        {
            await foreach (HeartbeatRequest request in requests.ReadAllAsync(ended.Token))
            {
                Heard.Writer.TryWrite(request);
                if (Answer(request) is { } answer)
                    await responses.WriteAsync(answer);
            }
        }
        catch (OperationCanceledException) when (_ended.IsCancellationRequested)
        {
            throw new RpcException(_ending);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _ended.Dispose();
    }
}
