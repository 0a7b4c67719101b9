using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace GaleLb;

/// <summary>Issues certificates.</summary>
internal static class TestAuthority
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UtcNow;

    public static X509Certificate2 Root { get; } = Issue("root", null, isAuthority: true);

    /// <summary>A certificate for 127.0.0.1 and kubernetes.default.</summary>
    public static X509Certificate2 Issue(
        string name, X509Certificate2? issuer, bool isAuthority = false, string address = "127.0.0.1", int hoursLeft = 24)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(isAuthority, false, 0, true));
        SubjectAlternativeNameBuilder names = new();
        names.AddIpAddress(IPAddress.Parse(address));
        names.AddDnsName("kubernetes.default");
        request.CertificateExtensions.Add(names.Build());
        if (issuer is null)
            return request.CreateSelfSigned(Now.AddDays(-1), Now.AddHours(hoursLeft));
        using X509Certificate2 issued = request.Create(issuer, Now.AddDays(-1), Now.AddHours(hoursLeft), Guid.NewGuid().ToByteArray());
        return issued.CopyWithPrivateKey(key);
    }
}
