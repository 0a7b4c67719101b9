using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using GaleLb.Configuration.Options;
using GaleLb.Node.Heartbeats;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.Security;
using Grpc.Core;

namespace GaleLb.Node.Tests.Heartbeats;

/// <summary>The replica has received the beginning of a TLS handshake, and is silent.</summary>
public sealed class ReplicaConnectionTests : IAsyncLifetime
{
    private static readonly TimeSpan Watchdog = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private readonly ManualTime _time = new();
    private ReplicaConnection? _connection;
    private NetworkStream _replica = null!;

    public async Task InitializeAsync()
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 authority = new CertificateRequest("CN=test", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(_time.GetUtcNow(), _time.GetUtcNow().AddDays(1));
        Caller caller = new("node-1", Address: null, () => (TlsIdentity.OfKey("a1", authority, own: null, _time), []));
        _connection = new(new LoadBalancerAddress("127.0.0.1", (ushort)((IPEndPoint)listener.LocalEndpoint).Port), caller, Second, _time);
        _replica = new(await listener.AcceptSocketAsync().WaitAsync(Watchdog), ownsSocket: true);
        await _replica.ReadExactlyAsync(new byte[1]).AsTask().WaitAsync(Watchdog);
    }

    public async Task DisposeAsync()
    {
        _connection?.Dispose();
        await _replica.DisposeAsync();
    }

    [Fact]
    public async Task FirstConfig_ReplicaAnswersLongAfterTheConnectTimeout_StillReadsThat()
    {
        _time.Advance(ReplicaConnection.QueueTimeout - Second);

        await _replica.WriteAsync("this is no TLS"u8.ToArray());

        (await FailureAsync()).Status.Describe().Should().StartWith("TLS failed");
    }

    [Fact]
    public async Task FirstConfig_QueueTimeoutPasses_Fails()
    {
        _time.Advance(ReplicaConnection.QueueTimeout);

        (await FailureAsync()).StatusCode.Should().Be(StatusCode.DeadlineExceeded);
    }

    [Fact]
    public async Task Dispose_DuringTheHandshake_ClosesTheSocket()
    {
        Interlocked.Exchange(ref _connection, null)!.Dispose();

        await _replica.Awaiting(stream => stream.CopyToAsync(Stream.Null)).Should().CompleteWithinAsync(Watchdog);
    }

    private Task<RpcException> FailureAsync() => Assert.ThrowsAsync<RpcException>(() => _connection!.FirstConfig.WaitAsync(Watchdog));
}
