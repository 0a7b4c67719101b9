using System.Net;
using GaleLb.Rpc.Server;
using GaleLb.Rpc.V1;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>A replica that answers handshakes with <paramref name="introduction"/> and supports no other call.</summary>
internal sealed class WaitingReplica(Introduction introduction) : PeerService.PeerServiceBase, IAsyncDisposable
{
    private RpcServer? _server;

    public string Address { get; private set; } = "";

    public async Task<WaitingReplica> StartAsync()
    {
        _server = new RpcServer(
            new RpcServerOptions { EndPoints = [new IPEndPoint(IPAddress.Loopback, 0)], Time = new ManualTime() },
            binder => PeerService.BindService(binder, this));
        await _server.StartAsync();
        Address = _server.EndPoints.Single().ToString();
        return this;
    }

    public override Task<Introduction> Introduce(Introduction request, ServerCallContext context)
    {
        Introduction answer = introduction.Clone();
        answer.Address = Address;
        answer.StateVersionMax = Given.Newest;
        return Task.FromResult(answer);
    }

    public ValueTask DisposeAsync() => _server?.DisposeAsync() ?? ValueTask.CompletedTask;
}
