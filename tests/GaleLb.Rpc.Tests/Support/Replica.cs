using System.Net;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.Security;
using GaleLb.Rpc.Server;
using GaleLb.Rpc.V1;
using Google.Protobuf;
using Grpc.Core;

namespace GaleLb.Rpc.Tests.Support;

/// <summary>A service with a unary method and two kinds of streams. By default, they respond.</summary>
internal sealed class Replica : PeerService.PeerServiceBase
{
    public static readonly IPEndPoint AnyPort = new(IPAddress.Loopback, 0);

    public Func<ProposeRequest, ServerCallContext, Task<ProposeResponse>> Proposed { get; init; } = (request, _) =>
        Task.FromResult(Answer(request));

    public Func<IAsyncStreamReader<ObservationBatch>, IServerStreamWriter<ObservationAnswers>, ServerCallContext, Task> Observed
    {
        get;
        init;
    } = AnswerAllAsync;

    public Func<ServerCallContext, Task> Exchanged { get; init; } = _ => Task.CompletedTask;

    public override async Task<ExchangeSummary> Exchange(IAsyncStreamReader<RaftFrame> frames, ServerCallContext context)
    {
        await Exchanged(context);
        return new ExchangeSummary();
    }

    public override Task<ProposeResponse> Propose(ProposeRequest request, ServerCallContext context) => Proposed(request, context);

    public override Task Observe(
        IAsyncStreamReader<ObservationBatch> batches, IServerStreamWriter<ObservationAnswers> answers, ServerCallContext context) =>
        Observed(batches, answers, context);

    public static ProposeResponse Answer(ProposeRequest request) => new() { Index = (ulong)request.Command.Length };

    public static ProposeRequest Request(string command) => new() { Command = ByteString.CopyFromUtf8(command) };

    public async Task<RpcServer> StartAsync(RpcServerOptions? options = null)
    {
        RpcServer server = new(
            options ?? new RpcServerOptions { EndPoints = [AnyPort], Time = new ManualTime() },
            binder => PeerService.BindService(binder, this));
        await server.StartAsync();
        return server;
    }

    public static RpcChannel ChannelTo(RpcServer server, TlsIdentity? tls = null) =>
        new(new RpcChannelOptions { Host = "127.0.0.1", Port = server.EndPoints[0].Port, Tls = tls, Time = new ManualTime() });

    public static async Task<ProposeResponse> CallAsync(RpcChannel channel, string command = "x") =>
        await new PeerService.PeerServiceClient(channel).ProposeAsync(Request(command));

    public static AsyncDuplexStreamingCall<ObservationBatch, ObservationAnswers> Open(RpcChannel channel) =>
        new PeerService.PeerServiceClient(channel).Observe();

    private static async Task AnswerAllAsync(
        IAsyncStreamReader<ObservationBatch> batches, IServerStreamWriter<ObservationAnswers> answers, ServerCallContext context)
    {
        await foreach (ObservationBatch batch in batches.ReadAllAsync(context.CancellationToken))
            await answers.WriteAsync(new ObservationAnswers { Sequence = batch.Sequence });
    }
}
