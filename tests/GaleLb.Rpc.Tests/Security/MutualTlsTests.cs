using System.Net;
using System.Net.Security;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.Security;
using GaleLb.Rpc.Server;
using GaleLb.Rpc.Tests.Support;
using Grpc.Core;
using static GaleLb.Rpc.Tests.Support.Failures;
using static GaleLb.Rpc.Tests.Support.Replica;

namespace GaleLb.Rpc.Tests.Security;

public sealed class MutualTlsTests : IDisposable
{
    private readonly Certificates _certificates = new();
    private readonly Certificates _strangers = new();

    public void Dispose()
    {
        _certificates.Dispose();
        _strangers.Dispose();
    }

    [Fact]
    public async Task Unary_BothOfOneAuthority_IsServedAndKnowsTheCaller()
    {
        string? subject = null;
        await using RpcServer server = await new Replica
        {
            Proposed = (request, context) =>
            {
                subject = context.GetHttpContext().Connection.ClientCertificate?.Subject;
                return Task.FromResult(Answer(request));
            },
        }.StartAsync(Options(_certificates.Issue("replica")));
        using RpcChannel channel = ChannelTo(server, _certificates.Issue("node"));

        (await CallAsync(channel, "abc")).Index.Should().Be(3);

        subject.Should().Be("CN=node");
    }

    [Fact]
    public async Task Unary_ClientOfAnotherAuthority_GetsNowhere()
    {
        // The client trusts the server's root certificate, so that only the server can reject the connection.
        TlsIdentity stranger = _strangers.Issue("stranger");
        TlsIdentity mixed = TlsIdentity.Load(
            _certificates.CaPath, Path.Combine(_strangers.Folder, "stranger.pem"), Path.Combine(_strangers.Folder, "stranger.key"),
            TimeProvider.System);
        bool served = false;
        await using RpcServer server = await new Replica
        {
            Proposed = (request, _) =>
            {
                served = true;
                return Task.FromResult(Answer(request));
            },
        }.StartAsync(Options(_certificates.Issue("replica")));
        using RpcChannel channel = ChannelTo(server, mixed);

        // INTERNAL if the server closes the connection before it has sent its HTTP/2 settings.
        (await FailureOf(CallAsync(channel, "abc"))).StatusCode.Should().BeOneOf(StatusCode.Unavailable, StatusCode.Internal);

        served.Should().BeFalse();
        stranger.Certificate.Subject.Should().Be("CN=stranger");
    }

    [Fact]
    public async Task Unary_ServerOfAnotherAuthority_IsNotBelieved()
    {
        await using RpcServer server = await new Replica().StartAsync(Options(_strangers.Issue("replica")));
        using RpcChannel channel = ChannelTo(server, _certificates.Issue("node"));

        RpcException e = await FailureOf(CallAsync(channel, "abc"));

        e.StatusCode.Should().Be(StatusCode.Unavailable);
        e.Status.Describe().Should().StartWith("TLS failed: its certificate CN=replica is not accepted: ");
    }

    [Fact]
    public async Task Unary_ServerWithAnotherName_IsNotBelieved()
    {
        await using RpcServer server = await new Replica()
            .StartAsync(Options(_certificates.Issue("replica", IPAddress.Parse("192.0.2.1"))));
        using RpcChannel channel = ChannelTo(server, _certificates.Issue("node"));

        (await FailureOf(CallAsync(channel, "abc"))).StatusCode.Should().Be(StatusCode.Unavailable);
    }

    [Fact]
    public async Task Unary_ServerWithAClientOnlyCertificate_IsNotBelieved()
    {
        await using RpcServer server = await new Replica().StartAsync(Options(_certificates.Issue("replica", usage: "1.3.6.1.5.5.7.3.2")));
        using RpcChannel channel = ChannelTo(server, _certificates.Issue("node"));

        (await FailureOf(CallAsync(channel, "abc"))).StatusCode.Should().Be(StatusCode.Unavailable);
    }

    [Fact]
    public async Task Unary_PlaintextToATlsPort_Fails()
    {
        await using RpcServer server = await new Replica().StartAsync(Options(_certificates.Issue("replica")));
        using RpcChannel channel = ChannelTo(server);

        (await FailureOf(CallAsync(channel, "abc"))).StatusCode.Should().BeOneOf(StatusCode.Unavailable, StatusCode.Internal);
    }

    [Fact]
    public async Task Reload_NewCertificate_CountsFromTheNextConnection()
    {
        string? subject = null;
        await using RpcServer server = await new Replica
        {
            Proposed = (request, context) =>
            {
                subject = context.GetHttpContext().Connection.ClientCertificate?.Thumbprint;
                return Task.FromResult(Answer(request));
            },
        }.StartAsync(Options(_certificates.Issue("replica")));
        TlsIdentity node = _certificates.Issue("node");
        string before = node.Certificate.Thumbprint;
        _certificates.Issue("node");

        node.Reload();

        using RpcChannel channel = ChannelTo(server, node);
        await CallAsync(channel, "abc");
        subject.Should().Be(node.Certificate.Thumbprint).And.NotBe(before);
    }

    [Fact]
    public void Reload_DamagedFile_NamesItAndKeepsTheOldOne()
    {
        TlsIdentity node = _certificates.Issue("node");
        string before = node.Certificate.Thumbprint;
        string path = Path.Combine(_certificates.Folder, "node.key");
        File.WriteAllText(path, "no key");

        node.Invoking(n => n.Reload()).Should().Throw<InvalidDataException>().WithMessage($"{path}: *");
        node.Certificate.Thumbprint.Should().Be(before);
    }

    [Fact]
    public void Load_MissingFile_NamesIt()
    {
        Action load = () => TlsIdentity.Load("/nonexistent/ca.pem", "/nonexistent/a.pem", "/nonexistent/a.key", TimeProvider.System);

        load.Should().Throw<InvalidDataException>().WithMessage("/nonexistent/ca.pem: *");
    }

    [Theory]
    [InlineData("ca.pem")]
    [InlineData("node.pem")]
    public void Reload_FileWithoutACertificate_NamesIt(string name)
    {
        TlsIdentity node = _certificates.Issue("node");
        string path = Path.Combine(_certificates.Folder, name);
        File.WriteAllText(path, "");

        node.Invoking(n => n.Reload()).Should().Throw<InvalidDataException>().WithMessage($"{path}: it holds no certificate");
    }

    [Fact]
    public void CheckServer_WithoutAChain_DependsOnTheCertificateAlone()
    {
        TlsIdentity node = _certificates.Issue("node"), replica = _certificates.Issue("replica");

        node.CheckServer("lb", replica.Certificate, chain: null, SslPolicyErrors.None).Should().BeNull();
        node.CheckServer("lb", replica.Certificate, chain: null, SslPolicyErrors.RemoteCertificateNameMismatch)
            .Should().Be("its certificate CN=replica is not accepted: it does not name lb");
        node.CheckServer("lb", certificate: null, chain: null, SslPolicyErrors.RemoteCertificateNotAvailable)
            .Should().Be("it shows no certificate");
    }

    private static RpcServerOptions Options(TlsIdentity identity) =>
        new() { EndPoints = [AnyPort], Tls = identity, Time = new ManualTime() };
}
