using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.Security;
using GaleLb.Rpc.V1;
using Grpc.Core;

namespace GaleLb.Node.Heartbeats;

/// <summary>What a node presents to replicas.</summary>
/// <param name="Address">The local address of connections; null to let the system choose.</param>
/// <param name="ReadCredentials">Called for each connection. It may throw <see cref="InvalidDataException"/>.</param>
internal sealed record Caller(string Name, IPAddress? Address, Func<(TlsIdentity? Tls, Metadata Headers)> ReadCredentials);

/// <summary>A connection to one replica. It begins with a request for the configuration.</summary>
internal sealed class ReplicaConnection : IDisposable
{
    /// <summary>How long a connection may wait in a replica's queue. At its slowest, a replica needs 16 s for a full one.</summary>
    public static readonly TimeSpan QueueTimeout = TimeSpan.FromSeconds(20);

    private readonly CancellationTokenSource _closed = new();
    private readonly NodeService.NodeServiceClient _client;
    private readonly Metadata _headers;
    private readonly string _node;
    private readonly TimeProvider _time;

    /// <param name="connectTimeout">The time limit for name resolution and TCP.</param>
    /// <exception cref="InvalidDataException">The credentials cannot be read.</exception>
    public ReplicaConnection(LoadBalancerAddress replica, Caller caller, TimeSpan connectTimeout, TimeProvider time)
    {
        (TlsIdentity? tls, _headers) = caller.ReadCredentials();
        (Replica, _node, _time) = (replica, caller.Name, time);
        Channel = new(new RpcChannelOptions
        {
            Host = replica.Host,
            Port = replica.Port,
            Time = time,
            SourceAddress = caller.Address,
            Tls = tls,
            ConnectTimeout = connectTimeout,
            HandshakeEnd = _closed.Token,
        });
        _client = new(Channel);
        FirstConfig = AskConfigAsync(QueueTimeout, _closed.Token);
    }

    public LoadBalancerAddress Replica { get; }

    public RpcChannel Channel { get; }

    public Task<GetConfigResponse> FirstConfig { get; }

    public Task<GetConfigResponse> AskConfigAsync(TimeSpan timeout, CancellationToken cancellationToken) => _time.CallAsync(
        timeout, ended => _client.GetConfigAsync(new GetConfigRequest { Node = _node }, _headers, cancellationToken: ended),
        cancellationToken);

    public AsyncDuplexStreamingCall<HeartbeatRequest, HeartbeatResponse> OpenHeartbeats(CancellationToken cancellationToken) =>
        _client.Heartbeat(_headers, cancellationToken: cancellationToken);

    public void Dispose()
    {
        _closed.Cancel();
        Channel.Dispose();
        _closed.Dispose();
    }
}
