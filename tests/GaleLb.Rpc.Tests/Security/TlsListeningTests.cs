using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using GaleLb.Rpc.Security;
using GaleLb.Rpc.Server;
using GaleLb.Rpc.Tests.Support;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using static GaleLb.Rpc.Tests.Support.Failures;

namespace GaleLb.Rpc.Tests.Security;

/// <summary>The reasons that a server reports for failed handshakes.</summary>
public sealed class TlsListeningTests : IDisposable
{
    private readonly Certificates _certificates = new();
    private readonly TaskCompletionSource<TlsRefusal> _refused = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Dispose() => _certificates.Dispose();

    [Theory]
    [InlineData("", "it connected and began no TLS handshake", ClientOpening.Nothing)]
    [InlineData("474554202f20", "it sent plaintext", ClientOpening.OtherPlain)]
    [InlineData("505249202a20", "it sent plaintext", ClientOpening.PlainHttp2)]
    [InlineData("160301", "it broke off the TLS handshake", ClientOpening.Tls)]
    public async Task Connection_EndsBeforeTheHandshake_IsReportedByItsFirstByte(string sent, string reason, ClientOpening opening)
    {
        await using RpcServer server = await StartAsync(_certificates.Issue("replica"));
        using TcpClient client = new();
        await client.ConnectAsync(server.EndPoints[0]);

        await client.Client.SendAsync(Convert.FromHexString(sent));
        client.Close();

        TlsRefusal refusal = await _refused.Task.WaitAsync(Watchdog);
        refusal.Reason.Should().StartWith(reason);
        refusal.Opening.Should().Be(opening);
        refusal.IsCertificate.Should().BeFalse();
    }

    [Fact]
    public async Task Handshake_WithoutAClientCertificate_IsRefused()
    {
        TlsIdentity replica = _certificates.Issue("replica");
        await using RpcServer server = await StartAsync(replica);
        using TcpClient client = new();
        await client.ConnectAsync(server.EndPoints[0]);
        await using SslStream tls = new(client.GetStream());

        try
        {
            await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                ApplicationProtocols = [SslApplicationProtocol.Http2],
                RemoteCertificateValidationCallback = (_, shown, _, _) => replica.Certificate.Equals(shown),
            });
            await tls.WriteAsync("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8.ToArray());
            (await tls.ReadAsync(new byte[1])).Should().Be(0, "the server must not send its HTTP/2 settings");
        }
        catch (Exception error) when (error is IOException or AuthenticationException)
        {
            // The client sees an alert, a reset or the end of the stream.
        }

        (await _refused.Task.WaitAsync(Watchdog)).Should().Be(new TlsRefusal(IsCertificate: true, "it shows no certificate"));
    }

    [Fact]
    public async Task Handshake_WhoseClientLeavesTheQueue_IsNeitherMadeNorReported()
    {
        TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using RpcServer server = await new Replica().StartAsync(new RpcServerOptions
        {
            EndPoints = [Replica.AnyPort],
            Tls = _certificates.Issue("replica"),
            Time = new ManualTime(),
            TlsRefused = (_, refusal) => _refused.TrySetResult(refusal),
            ConfigureServices = services => services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<KestrelServerOptions>>(
                new ConfigureOptions<KestrelServerOptions>(kestrel => kestrel.ConfigureEndpointDefaults(listen => listen.Use(Queue))))),
        });
        using TcpClient client = new();
        await client.ConnectAsync(server.EndPoints[0]);

        await client.Client.SendAsync(Convert.FromHexString("160301"));
        client.Close();

        await ended.Task.WaitAsync(Watchdog);
        _refused.Task.IsCompleted.Should().BeFalse();

        ConnectionDelegate Queue(ConnectionDelegate next) => async connection =>
        {
            connection.Features.Set<IHandshakeQueue>(new QueueUntil(connection.ConnectionClosed));
            await next(connection);
            ended.SetResult();
        };
    }

    private Task<RpcServer> StartAsync(TlsIdentity identity) => new Replica().StartAsync(new RpcServerOptions
    {
        EndPoints = [Replica.AnyPort],
        Tls = identity,
        Time = new ManualTime(),
        TlsRefused = (_, refusal) => _refused.TrySetResult(refusal),
    });

    private sealed class QueueUntil(CancellationToken turn) : IHandshakeQueue
    {
        public async Task RunAsync(Func<Task> begin)
        {
            await Task.WhenAny(Task.Delay(Timeout.Infinite, turn));
            await begin();
        }
    }
}
