using GaleLb.Rpc.Client;
using GaleLb.Rpc.Security;
using GaleLb.Rpc.Server;
using GaleLb.Rpc.Tests.Support;
using Grpc.Core;
using static GaleLb.Rpc.Tests.Support.Failures;
using static GaleLb.Rpc.Tests.Support.Replica;

namespace GaleLb.Rpc.Tests.Security;

/// <summary>Tests that no side of a connection fetches an issuer, an OCSP response or a revocation list.</summary>
public sealed class CertificateUrlTests : IDisposable
{
    private readonly Certificates _own = new();

    public void Dispose() => _own.Dispose();

    [Fact]
    public async Task Connections_ChainsWithAnIntermediate_AreAcceptedWithoutAFetch()
    {
        using CertificatesWithUrls urls = new(withIntermediate: true);
        TlsIdentity identity = TlsIdentity.Load(urls.RootPath, urls.CertificatePath, urls.KeyPath, TimeProvider.System);
        await using RpcServer server = await StartAsync(identity);
        using RpcChannel channel = ChannelTo(server, identity);

        (await CallAsync(channel, "abc")).Index.Should().Be(3);

        identity.CheckOwn(DateTimeOffset.UtcNow, isCalled: true).Fault.Should().BeNull();
        urls.Fetches.Should().Be(0);
    }

    [Fact]
    public void Load_OwnIntermediateIsMissing_IsAFaultWithoutAFetch()
    {
        using CertificatesWithUrls urls = new(withIntermediate: false);

        TlsIdentity identity = TlsIdentity.Load(urls.RootPath, urls.CertificatePath, urls.KeyPath, TimeProvider.System);

        identity.CheckOwn(DateTimeOffset.UtcNow, isCalled: true).Fault.Should().NotBeNull();
        urls.Fetches.Should().Be(0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Connections_ClientWithAnUnknownIssuer_AreRejectedWithoutAFetch(bool withIntermediate)
    {
        using CertificatesWithUrls urls = new(withIntermediate);
        TlsIdentity client = TlsIdentity.Load(_own.CaPath, urls.CertificatePath, urls.KeyPath, TimeProvider.System);
        await using RpcServer server = await StartAsync(_own.Issue("replica"));
        using RpcChannel channel = ChannelTo(server, client);

        (await FailureOf(CallAsync(channel))).StatusCode.Should().BeOneOf(StatusCode.Unavailable, StatusCode.Internal);

        urls.Fetches.Should().Be(0);
    }

    [Fact]
    public async Task Connections_ServerWithAnUnknownIssuer_AreRejectedWithoutAFetch()
    {
        using CertificatesWithUrls urls = new(withIntermediate: false);
        TlsIdentity client = _own.Issue("node");
        await using RpcServer server = await StartAsync(
            TlsIdentity.Load(_own.CaPath, urls.CertificatePath, urls.KeyPath, TimeProvider.System));
        using RpcChannel channel = ChannelTo(server, client);

        (await FailureOf(CallAsync(channel))).StatusCode.Should().Be(StatusCode.Unavailable);

        urls.Fetches.Should().Be(0);
    }

    private static Task<RpcServer> StartAsync(TlsIdentity identity) => new Replica().StartAsync(
        new RpcServerOptions
        {
            EndPoints = [AnyPort],
            Tls = identity,
            Time = new ManualTime(),
        });
}
