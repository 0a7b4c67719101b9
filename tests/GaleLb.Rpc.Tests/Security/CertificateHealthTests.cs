using System.Net;
using GaleLb.Rpc.Security;
using GaleLb.Rpc.Tests.Support;

namespace GaleLb.Rpc.Tests.Security;

public sealed class CertificateHealthTests : IDisposable
{
    private readonly Certificates _certificates = new();
    private readonly Certificates _strangers = new();

    public void Dispose()
    {
        _certificates.Dispose();
        _strangers.Dispose();
    }

    [Theory]
    [InlineData(0, true, null)]
    [InlineData(14, true, null)]
    [InlineData(23, true, "in 5 days: renew it")]
    [InlineData(29, false, "it expired at")]
    [InlineData(-2, false, "is not valid before")]
    public void Of_ACertificateOf29Days_WarnsBeforeAndAfterItsEnd(int day, bool accepted, string? warning)
    {
        TlsIdentity replica = _certificates.Issue("replica");

        CertificateHealth health = CertificateHealth.Of(replica, DateTimeOffset.UtcNow.AddDays(day).AddMinutes(1), IPAddress.Loopback);

        health.IsAccepted.Should().Be(accepted);
        health.Expiry.Should().Be(new DateTimeOffset(replica.Certificate.NotAfter));
        if (warning is null)
            health.Warnings.Should().BeEmpty();
        else
            health.Warnings.Should().ContainSingle().Which.Should().Contain("CN=replica").And.Contain(warning);
    }

    [Fact]
    public void Of_ACertificateOfAnotherAuthority_IsRejected()
    {
        _strangers.Issue("replica");
        TlsIdentity mixed = TlsIdentity.Load(
            _certificates.CaPath, Path.Combine(_strangers.Folder, "replica.pem"), Path.Combine(_strangers.Folder, "replica.key"),
            TimeProvider.System);

        CertificateHealth health = CertificateHealth.Of(mixed, DateTimeOffset.UtcNow, address: null);

        health.IsAccepted.Should().BeFalse();
        health.Warnings.Should().ContainSingle().Which.Should().Contain($"no authority of {_certificates.CaPath}");
    }

    [Fact]
    public void Of_ACertificateForAnotherAddress_IsRejectedWhereOthersCall()
    {
        TlsIdentity replica = _certificates.Issue("replica", IPAddress.Parse("192.0.2.1"));

        CertificateHealth.Of(replica, DateTimeOffset.UtcNow, IPAddress.Parse("192.0.2.2")).Warnings
            .Should().ContainSingle().Which.Should().Contain("does not name 192.0.2.2");
        CertificateHealth.Of(replica, DateTimeOffset.UtcNow, address: null).IsAccepted.Should().BeTrue();
    }

    [Theory]
    [InlineData("ca.pem", "644", null)]
    [InlineData("ca.pem", "646", "can change it; to fix this: chmod o-w ")]
    [InlineData("replica.key", "640", null)]
    [InlineData("replica.key", "644", "can read it; to fix this: chmod o-rwx ")]
    [InlineData("replica.key", "602", "can change it; to fix this: chmod o-rwx ")]
    public void Of_AFileThatEveryUserCanUse_IsAWarningWithItsRemedy(string name, string mode, string? warning)
    {
        TlsIdentity replica = _certificates.Issue("replica");
        string path = Path.Combine(_certificates.Folder, name);
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(path, (UnixFileMode)Convert.ToInt32(mode, 8));

        CertificateHealth health = CertificateHealth.Of(replica, DateTimeOffset.UtcNow, IPAddress.Loopback);

        health.IsAccepted.Should().BeTrue();
        health.Warnings.Should().Equal(warning is null ? [] : [$"{path}: every user of this host {warning}{path}"]);
    }

    [Theory]
    [InlineData(false, "or replicas reject it from then on")]
    [InlineData(true, "or nodes, replicas and clients reject it from then on")]
    public void Of_InTheLastHour_SaysWhoWillRejectIt(bool isCalled, string who)
    {
        TlsIdentity own = _certificates.Issue("own");

        CertificateHealth.Of(own, new DateTimeOffset(own.Certificate.NotAfter).AddHours(-1), isCalled ? IPAddress.Loopback : null)
            .Warnings.Should().ContainSingle().Which.Should().EndWith($"in less than a day: renew it, {who}");
    }

    [Fact]
    public void Of_AShortLivedCertificateBeforeItsLastQuarter_HasNoWarning()
    {
        TlsIdentity node = _certificates.Issue("node", validFor: TimeSpan.FromDays(7));

        CertificateHealth.Of(node, new DateTimeOffset(node.Certificate.NotAfter).AddDays(-3), address: null).Warnings.Should().BeEmpty();
    }

    [Fact]
    public void Of_AClientOnlyCertificate_IsRejectedWhereOthersCall()
    {
        TlsIdentity own = _certificates.Issue("own", usage: "1.3.6.1.5.5.7.3.2");
        DateTimeOffset now = new DateTimeOffset(own.Certificate.NotBefore).AddDays(1);

        CertificateHealth.Of(own, now, IPAddress.Loopback).Warnings
            .Should().ContainSingle().Which.Should().EndWith("its extended key usage does not allow this use");
        CertificateHealth.Of(own, now, address: null).IsAccepted.Should().BeTrue();
    }
}
