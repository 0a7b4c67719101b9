using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using GaleLb.State.Services;

namespace GaleLb.Checks.Tests;

/// <summary>Tests the files of checks: passwords, authorities and client certificates.</summary>
public sealed class CheckSecretsTests : IDisposable
{
    private static readonly ServiceCheck Login = new() { Send = "{password}\n", PasswordFile = "password" };

    private readonly ProbedServer _server = new();

    public void Dispose() => _server.Dispose();

    [Theory]
    [InlineData(null, "is missing*")]
    [InlineData("", "cannot be used: a regular file of 1 byte to 1 MiB expected")]
    [InlineData("hidden\nFLUSHALL\n", "cannot be used: a password of at most 8 KiB on one line, in UTF-8, expected")]
    [InlineData("-----BEGIN PRIVATE KEY-----hidden-----END PRIVATE KEY-----", "cannot be used: a password of*")]
    [InlineData("\r\n", "cannot be used: a password of*")]
    public async Task Run_FileIsNoPassword_SaysNothingAboutTheNode(string? content, string detail)
    {
        if (content is not null)
            _server.WriteSecret("password", content);

        CheckResult result = await _server.Probe.RunAsync(new CheckTarget(Login, _server.EndPoint), CancellationToken.None);

        result.Outcome.Should().Be(CheckOutcome.Unreached);
        string path = _server.PathOf(content is null ? "…" : "password");
        result.Detail.Should().Match($"password_file {path} {detail}").And.NotContain("hidden");
    }

    /// <summary>A node does not depend on the cluster for this rule.</summary>
    [Fact]
    public void FindFault_PathToAFile_IsRefused()
    {
        _server.WriteSecret("password", "a");

        _server.Probe.Secrets.FindFault(Login).Should().BeNull();
        _server.Probe.Secrets.FindFault(Login with { PasswordFile = _server.PathOf("password") }).Should().Contain("without a path");
    }

    [Fact]
    public async Task Run_TargetOfALinkHasChanged_SendsTheNewPassword()
    {
        File.CreateSymbolicLink(_server.PathOf("password"), "current");
        foreach (string password in new[] { "first", "the second" })
        {
            _server.WriteSecret("current", password);
            await _server.BeginAsync(Login);

            (await _server.ReadAsync()).Should().Be(password + "\n");
        }
    }

    [Theory]
    [InlineData("server.pem", "db.test", "")]
    [InlineData("server.pem", "other.test", "the server's certificate is not valid for other.test")]
    [InlineData("client.pem", "db.test", "the issuer \"CN=server\" is unknown; * a root authority in ca_file")]
    public async Task Run_Tls_TrustsOnlyTheGivenAuthorityAndShowsItsCertificate(string authority, string host, string detail)
    {
        using X509Certificate2 own = Create("server"), client = Create("client");
        await _server.BeginAsync(
            new ServiceCheck { Type = CheckType.Tls, Host = host, CaFile = authority, CertFile = "client.pem", KeyFile = "client.key" });
        await using SslStream secure = new(_server.Stream);
        Task serving = ServeAsync();

        CheckResult result = await _server.Result;

        if (detail.Length == 0)
        {
            await serving;
            result.Should().Be(CheckResult.Passed);
            secure.RemoteCertificate!.Subject.Should().Be("CN=client");
        }
        else
        {
            result.Detail.Should().Match($"{_server.EndPoint}: {detail}");
        }

        async Task ServeAsync()
        {
            try
            {
                await secure.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
                {
                    ServerCertificate = own,
                    ClientCertificateRequired = true,
                    RemoteCertificateValidationCallback = (_, shown, _, _) => client.Equals(shown),
                });
                (await secure.ReadAsync(new byte[1])).Should().Be(0);
                await secure.ShutdownAsync();
            }
            catch (Exception error) when (detail.Length > 0 && error is IOException or AuthenticationException or ObjectDisposedException)
            {
                // The check has refused this server.
            }
        }
    }

    [Fact]
    public void FindFault_KeyOfAnotherCertificate_IsReported()
    {
        using X509Certificate2 one = Create("one"), other = Create("other");

        _server.Probe.Secrets.FindFault(new ServiceCheck { Type = CheckType.Tls, CertFile = "one.pem", KeyFile = "other.key" })
            .Should().EndWith("cannot be used: a certificate, and in other.key its key without a passphrase, in PEM format expected");
    }

    [Theory]
    [InlineData(0x61, 8192, "usable")]
    [InlineData(0x61, 8193, "*at most 8 KiB*")]
    [InlineData(0xE4, 5, "*in UTF-8, expected")]
    [InlineData(0x61, 1_048_577, "*1 byte to 1 MiB expected")]
    public void FindFault_PasswordTooLongOrInAnotherEncoding_IsReported(byte value, int count, string fault)
    {
        File.WriteAllBytes(_server.PathOf("password"), [.. Enumerable.Repeat(value, count)]);

        (_server.Probe.Secrets.FindFault(Login) ?? "usable").Should().Match(fault);
    }

    [Fact]
    public void FindFault_AuthorityFileWithoutACertificate_IsReported()
    {
        _server.WriteSecret("ca.pem", "text");

        _server.Probe.Secrets.FindFault(new ServiceCheck { Type = CheckType.Tls, CaFile = "ca.pem" })
            .Should().EndWith("ca.pem cannot be used: certificates in PEM format expected");
    }

    [Fact]
    public async Task Run_TlsServerRejectsTheClientAfterTheHandshake_Fails()
    {
        using X509Certificate2 own = Create("server");
        await _server.BeginAsync(new ServiceCheck { Type = CheckType.Tls, Verify = false });
        await using SslStream secure = new(_server.Stream);
        await secure.AuthenticateAsServerAsync(own);

        // SslStream cannot send an alert on request. This is the record of a fatal one, certificate_required.
        await _server.WriteAsync("\u0015\u0003\u0003\0\u0002\u0002\u0074");

        (await _server.Result).Outcome.Should().Be(CheckOutcome.Failed);
    }

    /// <summary>Writes a self-signed certificate for db.test and its key.</summary>
    private X509Certificate2 Create(string name)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"CN={name}", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder names = new();
        names.AddDnsName("db.test");
        request.CertificateExtensions.Add(names.Build());
        X509Certificate2 certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        _server.WriteSecret($"{name}.pem", certificate.ExportCertificatePem());
        _server.WriteSecret($"{name}.key", key.ExportPkcs8PrivateKeyPem());
        return certificate;
    }
}
