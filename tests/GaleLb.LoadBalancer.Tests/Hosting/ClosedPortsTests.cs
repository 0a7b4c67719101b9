using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.Security;
using GaleLb.Rpc.Server;
using GaleLb.Rpc.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using NodeService = GaleLb.Rpc.V1.NodeService;

namespace GaleLb.LoadBalancer.Tests.Hosting;

/// <summary>
/// Tests with real connections that unauthorized callers are rejected at the node port and the replica port. They must be counted, and
/// logged only once.
/// </summary>
[Trait("Category", "Extended")]
public sealed class ClosedPortsTests : IDisposable
{
    private static readonly IPEndPoint AnyPort = new(IPAddress.Loopback, 0);
    private static readonly IPNetwork Elsewhere = IPNetwork.Parse("10.98.2.0/24");
    private static readonly IPNetwork Loopback = IPNetwork.Parse("127.0.0.0/8");

    private readonly Certificates _certificates = new();
    private readonly Certificates _strangers = new();
    private readonly ToldLogger<Refusals> _told = new();
    private readonly Refusals _refusals;
    private bool _served;

    public ClosedPortsTests() => _refusals = new Refusals(new ManualTime(), _told);

    public void Dispose()
    {
        _certificates.Dispose();
        _strangers.Dispose();
    }

    [Fact]
    public async Task NodePort_FromAnotherNetwork_IsDeniedAndCounted()
    {
        await using RpcServer server = await StartAsync(ListenerKind.Node, WithoutKey.Nodes([Elsewhere], null, _refusals).Check, tls: null);

        (await CallAsync(server, tls: null)).Should().Be(StatusCode.PermissionDenied);
        (await CallAsync(server, tls: null)).Should().Be(StatusCode.PermissionDenied);

        IsRefused(ListenerKind.Node, RefusalReason.Address, 2);
        _told.Lines.Should().ContainSingle().Which.Should().Contain("127.0.0.1").And.Contain("node port");
    }

    [Theory]
    [InlineData(null)]
    [InlineData("Bearer wrong")]
    [InlineData("secret")]
    public async Task NodePort_WithoutAToken_IsUnauthenticatedAndCounted(string? authorization)
    {
        await using RpcServer server = await StartAsync(
            ListenerKind.Node, WithoutKey.Nodes([Loopback], ["former", "secret"], _refusals).Check, tls: null);

        (await CallAsync(server, tls: null, authorization)).Should().Be(StatusCode.Unauthenticated);

        IsRefused(ListenerKind.Node, RefusalReason.Token, 1);
    }

    [Theory]
    [InlineData("Bearer former")]
    [InlineData("Bearer secret")]
    public async Task NodePort_WithAToken_IsServed(string authorization)
    {
        await using RpcServer server = await StartAsync(
            ListenerKind.Node, WithoutKey.Nodes([Loopback], ["former", "secret"], _refusals).Check, tls: null);

        (await CallAsync(server, tls: null, authorization)).Should().Be(StatusCode.OK);
    }

    [Fact]
    public async Task PeerPort_FromAnAddressThatIsNoMembers_IsDeniedAndCounted()
    {
        await using RpcServer server = await StartAsync(ListenerKind.Peer, Peers(mutualTls: false).Check, tls: null);

        (await CallAsync(server, tls: null)).Should().Be(StatusCode.PermissionDenied);

        IsRefused(ListenerKind.Peer, RefusalReason.Address, 1);
    }

    /// <summary>The new replica must answer before it is a member, because DotNext sends it the log first.</summary>
    [Fact]
    public async Task PeerPort_FromAReplicaThatIsBeingAdded_IsServed()
    {
        await using RpcServer server = await StartAsync(ListenerKind.Peer, Peers(mutualTls: false, "127.0.0.1:9090").Check, tls: null);

        (await CallAsync(server, tls: null)).Should().Be(StatusCode.OK);
    }

    [Theory]
    [InlineData(ListenerKind.Node, "10.98.2.101")]
    [InlineData(ListenerKind.Peer, "10.98.2.2")]
    internal async Task Port_WithCertificates_ServesTheAuthoritysOwn(ListenerKind port, string address)
    {
        await using RpcServer server = await StartAsync(port, AccessOf(port), _certificates.Issue("replica"));

        (await CallAsync(server, _certificates.Issue("caller", IPAddress.Parse(address)))).Should().Be(StatusCode.OK);
    }

    [Fact]
    public async Task NodePort_WithACertificateFromAPlaceNotAllowed_IsDeniedAndCounted()
    {
        await using RpcServer server = await StartAsync(
            ListenerKind.Node, WithoutKey.Nodes([Elsewhere], null, _refusals).Check, _certificates.Issue("replica"));

        (await CallAsync(server, _certificates.Issue("caller"))).Should().Be(StatusCode.PermissionDenied);

        IsRefused(ListenerKind.Node, RefusalReason.Address, 1);
    }

    [Fact]
    public async Task PeerPort_WithANodesCertificate_IsDeniedAndCounted()
    {
        await using RpcServer server = await StartAsync(ListenerKind.Peer, AccessOf(ListenerKind.Peer), _certificates.Issue("replica"));

        (await CallAsync(server, _certificates.Issue("node", IPAddress.Parse("10.98.2.101")))).Should().Be(StatusCode.PermissionDenied);

        IsRefused(ListenerKind.Peer, RefusalReason.Certificate, 1);
        _told.Lines.Should().ContainSingle().Which.Should().Contain("CN=node").And.Contain("load_balancer_quorum.addresses");
    }

    [Theory]
    [InlineData(ListenerKind.Node)]
    [InlineData(ListenerKind.Peer)]
    internal async Task Port_WithCertificates_RefusesAStrangersAndCountsIt(ListenerKind port)
    {
        await using RpcServer server = await StartAsync(port, AccessOf(port), _certificates.Issue("replica"));
        _strangers.Issue("stranger");
        // This caller trusts the replica, so that only the replica can reject the connection.
        TlsIdentity stranger = TlsIdentity.Load(
            _certificates.CaPath, Path.Combine(_strangers.Folder, "stranger.pem"), Path.Combine(_strangers.Folder, "stranger.key"),
            TimeProvider.System);

        (await CallAsync(server, stranger)).Should().Be(StatusCode.Unavailable);

        await _told.First;
        _served.Should().BeFalse();
        _refusals.Count(port, RefusalReason.Certificate).Should().BePositive();
    }

    [Fact]
    public async Task Port_WithCertificates_LogsEachReasonForWhichACallerIsRefused()
    {
        await using RpcServer server = await StartAsync(ListenerKind.Node, AccessOf(ListenerKind.Node), _certificates.Issue("replica"));

        await CallAsync(server, _certificates.Issue("node", validFor: TimeSpan.FromHours(-1)));
        await CallAsync(server, _certificates.Issue("node", usage: "1.3.6.1.5.5.7.3.1"));
        await CallAsync(server, tls: null);
        await CallAsync(server, tls: null);
        // Rejections are logged when their connections end. This may be later than the caller's error.
        while (_refusals.Count(ListenerKind.Node, RefusalReason.Handshake) < 2 || _told.Lines.Count < 3)
            await Task.Yield();

        _told.Lines.Should().HaveCount(3);
        _told.Lines.Should().ContainSingle(line => line.Contains("CN=node") && line.Contains("expired at") && !line.Contains("authority"));
        _told.Lines.Should().ContainSingle(line => line.Contains("CN=node") && line.Contains("extended key usage"));
        _told.Lines.Should().ContainSingle(line => line.Contains("plaintext"));
    }

    [Theory]
    [InlineData(ListenerKind.Node)]
    [InlineData(ListenerKind.Peer)]
    internal async Task Port_WithCertificates_RefusesACallerWithoutOneAndCountsIt(ListenerKind port)
    {
        await using RpcServer server = await StartAsync(port, AccessOf(port), _certificates.Issue("replica"));
        using HttpClient http = new(new SocketsHttpHandler
        {
            UseProxy = false,
            SslOptions = new SslClientAuthenticationOptions { RemoteCertificateValidationCallback = (_, shown, _, _) => shown is not null },
        });
        using HttpRequestMessage call = new(
            HttpMethod.Post, $"https://127.0.0.1:{server.EndPoints[0].Port}/galelb.v1.NodeService/GetConfig")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent(new byte[5]),
        };
        call.Content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");

        await http.Invoking(h => h.SendAsync(call)).Should().ThrowAsync<HttpRequestException>();

        await _told.First;
        _served.Should().BeFalse();
        _refusals.Count(port, RefusalReason.Certificate).Should().BePositive();
    }

    [Theory]
    [InlineData(ListenerKind.Node)]
    [InlineData(ListenerKind.Peer)]
    internal async Task Port_WithCertificates_RefusesPlaintextAndCountsIt(ListenerKind port)
    {
        await using RpcServer server = await StartAsync(port, AccessOf(port), _certificates.Issue("replica"));

        (await CallAsync(server, tls: null)).Should().Be(StatusCode.Unavailable);

        await _told.First;
        _served.Should().BeFalse();
        _refusals.Count(port, RefusalReason.Handshake).Should().BePositive();
    }

    private Func<HttpContext, Status> AccessOf(ListenerKind port) =>
        port == ListenerKind.Node ? WithoutKey.Nodes(allowed: null, null, _refusals).Check : Peers(mutualTls: true).Check;

    private PeerAccess Peers(bool mutualTls, params string[] invited) => new(
        new ReplicaIdentity(IPEndPoint.Parse("10.98.2.1:9090"), ["10.98.2.1:9090", "10.98.2.2:9090"], "10.98.2.1:5555", "1.0"),
        Given.Members(() => Membership.Empty), () => invited, mutualTls, _refusals, callers: null, claimed: _ => { });

    private async Task<RpcServer> StartAsync(ListenerKind port, Func<HttpContext, Status> checker, TlsIdentity? tls)
    {
        RpcServer server = new(
            new RpcServerOptions
            {
                EndPoints = [AnyPort],
                Authorize = checker,
                Tls = tls,
                TlsRefused = _refusals.OfHandshakes(port),
                Time = new ManualTime(),
            },
            binder => NodeService.BindService(binder, new Service(() => _served = true)));
        await server.StartAsync();
        return server;
    }

    private static async Task<StatusCode> CallAsync(RpcServer server, TlsIdentity? tls, string? authorization = null)
    {
        using RpcChannel channel = new(
            new RpcChannelOptions { Host = "127.0.0.1", Port = server.EndPoints[0].Port, Tls = tls, Time = new ManualTime() });
        Metadata headers = authorization is null ? [] : new Metadata { { "authorization", authorization } };
        try
        {
            await new NodeService.NodeServiceClient(channel).GetConfigAsync(new GetConfigRequest { Node = "node-1" }, headers);
            return StatusCode.OK;
        }
        catch (RpcException e)
        {
            // If the server closes the connection before it has sent its HTTP/2 settings, Grpc.Net.Client reports INTERNAL.
            return e.StatusCode == StatusCode.Internal ? StatusCode.Unavailable : e.StatusCode;
        }
    }

    private void IsRefused(ListenerKind port, RefusalReason reason, ulong times)
    {
        _served.Should().BeFalse();
        _refusals.Count(port, reason).Should().Be(times);
    }

    private sealed class Service(Action served) : NodeService.NodeServiceBase
    {
        public override Task<GetConfigResponse> GetConfig(GetConfigRequest request, ServerCallContext context)
        {
            served();
            return Task.FromResult(new GetConfigResponse());
        }
    }
}
