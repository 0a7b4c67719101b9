using GaleLb.Rpc.Client;
using GaleLb.Rpc.Security;
using GaleLb.Rpc.Server;
using GaleLb.Rpc.Tests.Support;
using Grpc.Core;

namespace GaleLb.Rpc.Tests.Security;

/// <summary>Uses real files and connections, with a simulated clock.</summary>
public sealed class CertificateWatchTests : IAsyncDisposable
{
    private readonly Certificates _certificates = new();
    private readonly ManualTime _time = new();
    private readonly List<string> _renewed = [];
    private readonly List<string> _failed = [];
    private readonly List<string> _warned = [];
    private readonly TlsIdentity _replica;
    private readonly CertificateWatch _watch;

    public CertificateWatchTests()
    {
        _replica = _certificates.Issue("replica");
        _watch = new CertificateWatch(_replica, _time, _renewed.Add, _failed.Add, _warned.Add);
        _watch.Start();
    }

    public async ValueTask DisposeAsync()
    {
        await _watch.DisposeAsync();
        _certificates.Dispose();
    }

    [Fact]
    public async Task Poll_RenewedFiles_TheNextConnectionShowsTheNewCertificate()
    {
        string? shown = null;
        TlsIdentity peer = _certificates.Issue("peer");
        await using RpcServer server = await new Replica
        {
            Proposed = (request, context) =>
            {
                shown = context.GetHttpContext().Connection.ClientCertificate?.Thumbprint;
                return Task.FromResult(Replica.Answer(request));
            },
        }.StartAsync(new RpcServerOptions { EndPoints = [Replica.AnyPort], Tls = peer, Time = new ManualTime() });
        string before = _replica.Certificate.Thumbprint;
        _certificates.Issue("replica");

        _time.Advance(CertificateWatch.Interval);

        using RpcChannel channel = Replica.ChannelTo(server, _replica);
        await Replica.CallAsync(channel);
        shown.Should().Be(_replica.Certificate.Thumbprint).And.NotBe(before);
        _renewed.Should().ContainSingle().Which
            .Should().Contain("CN=replica").And.Contain($"{_replica.Certificate.NotAfter.ToUniversalTime():yyyy-MM-dd}");
        _failed.Should().BeEmpty();
    }

    [Fact]
    public void Poll_SameFiles_ReportsNothing()
    {
        string before = _replica.Certificate.Thumbprint;

        _time.Advance(CertificateWatch.Interval * 3);

        _replica.Certificate.Thumbprint.Should().Be(before);
        _renewed.Concat(_failed).Should().BeEmpty();
    }

    [Fact]
    public void Poll_CertificateThatOthersReject_IsReportedWhenThatBegins()
    {
        TimeSpan now = DateTimeOffset.UtcNow - _time.GetUtcNow();
        _time.SetWrong(now);
        _time.Advance(CertificateWatch.Interval);
        _watch.Health.Warnings.Should().BeEmpty();

        _time.SetWrong(now + TimeSpan.FromDays(40));
        _time.Advance(CertificateWatch.Interval * 3);

        _watch.Health.IsAccepted.Should().BeFalse();
        _warned.Where(w => w.Contains("expired at", StringComparison.Ordinal)).Should().ContainSingle().Which
            .Should().Contain("CN=replica");
    }

    [Fact]
    public void Poll_BrokenFile_IsReportedOnceAndTheOldCertificateStays()
    {
        string before = _replica.Certificate.Thumbprint;
        string path = Path.Combine(_certificates.Folder, "replica.key");
        File.WriteAllText(path, "no key");

        _time.Advance(CertificateWatch.Interval * 3);

        _replica.Certificate.Thumbprint.Should().Be(before);
        _failed.Should().ContainSingle().Which.Should().StartWith($"{path}: ").And.Contain("stays in force");
        _renewed.Should().BeEmpty();
    }

    [Fact]
    public void Poll_KeyOfAnotherCertificate_ChangesNothingUntilItsOwnArrives()
    {
        string before = _replica.Certificate.Thumbprint;
        string path = Path.Combine(_certificates.Folder, "replica.key");
        _certificates.Issue("replica");
        string key = File.ReadAllText(path);
        _certificates.Issue("other");
        File.Copy(Path.Combine(_certificates.Folder, "other.key"), path, overwrite: true);

        _time.Advance(CertificateWatch.Interval);

        _replica.Certificate.Thumbprint.Should().Be(before);
        File.WriteAllText(path, key);
        _time.Advance(CertificateWatch.Interval);
        _replica.Certificate.Thumbprint.Should().NotBe(before);
        _failed.Should().ContainSingle();
        _renewed.Should().ContainSingle();
    }

    [Fact]
    public void Poll_MissingFile_IsReportedAndItsReturnIsNoticed()
    {
        string path = Path.Combine(_certificates.Folder, "ca.pem");
        string ca = File.ReadAllText(path);
        File.Delete(path);

        _time.Advance(CertificateWatch.Interval);

        _failed.Should().ContainSingle().Which.Should().StartWith($"{path}: ");
        File.WriteAllText(path, ca);
        _time.Advance(CertificateWatch.Interval);
        _renewed.Should().ContainSingle();
    }
}
