using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace GaleLb.Platform.Credentials;

/// <summary>The two kinds of certificates that GaleLB makes.</summary>
public static class CertificateRequests
{
    public static ECDsa NewKey() => ECDsa.Create(ECCurve.NamedCurves.nistP256);

    public static CertificateRequest ForAuthority(string name, ECDsa key) => Request(
        name, key, new X509BasicConstraintsExtension(certificateAuthority: true, hasPathLengthConstraint: true, 0, critical: true),
        new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));

    /// <summary>Requests a certificate for both clients and servers.</summary>
    public static CertificateRequest ForMachine(string name, ECDsa key, X509Extension names, X509Certificate2 authority) => Request(
        name, key, new X509BasicConstraintsExtension(certificateAuthority: false, hasPathLengthConstraint: false, 0, critical: true),
        new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true),
        new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.1"), new Oid("1.3.6.1.5.5.7.3.2")], critical: false), names,
        X509AuthorityKeyIdentifierExtension.CreateFromCertificate(authority, includeKeyIdentifier: true, includeIssuerAndSerial: false));

    private static CertificateRequest Request(string name, ECDsa key, params X509Extension[] extensions)
    {
        X500DistinguishedNameBuilder subject = new();
        subject.AddCommonName(name);
        CertificateRequest request = new(subject.Build(), key, HashAlgorithmName.SHA256);
        Array.ForEach(extensions, request.CertificateExtensions.Add);
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return request;
    }
}
