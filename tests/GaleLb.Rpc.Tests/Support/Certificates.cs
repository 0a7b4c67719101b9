using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using GaleLb.Rpc.Security;

namespace GaleLb.Rpc.Tests.Support;

/// <summary>
/// A certificate authority in its own directory. It contains ca.pem, and NAME.pem with NAME.key for each issued certificate.
/// </summary>
public sealed class Certificates : IDisposable
{
    private readonly X509Certificate2 _authority;

    public Certificates()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=galelb test root", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, true));
        _authority = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(30));
        File.WriteAllText(CaPath, _authority.ExportCertificatePem());
    }

    public string Folder { get; } = Directory.CreateTempSubdirectory("galelb-certificates-").FullName;

    public string CaPath => Path.Combine(Folder, "ca.pem");

    /// <summary>Issues a certificate for 127.0.0.1 that is valid for clients and servers, by default for another 29 days.</summary>
    public TlsIdentity Issue(string name, IPAddress? address = null, string? usage = null, TimeSpan? validFor = null)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"CN={name}", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder names = new();
        names.AddIpAddress(address ?? IPAddress.Loopback);
        names.AddDnsName($"{name}.test");
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(
            usage is null ? [new Oid("1.3.6.1.5.5.7.3.1"), new Oid("1.3.6.1.5.5.7.3.2")] : [new Oid(usage)], false));
        using X509Certificate2 issued = request.Create(
            _authority, DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow + (validFor ?? TimeSpan.FromDays(29)),
            RandomNumberGenerator.GetBytes(8));
        string certificatePath = Path.Combine(Folder, $"{name}.pem");
        string keyPath = Path.Combine(Folder, $"{name}.key");
        File.WriteAllText(certificatePath, issued.ExportCertificatePem());
        File.WriteAllText(keyPath, key.ExportPkcs8PrivateKeyPem());
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(keyPath, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        return TlsIdentity.Load(CaPath, certificatePath, keyPath, TimeProvider.System);
    }

    public void Dispose()
    {
        _authority.Dispose();
        Directory.Delete(Folder, recursive: true);
    }
}
