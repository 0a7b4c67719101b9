using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace GaleLb.Platform.Credentials;

/// <summary>The TLS settings with which galectl and gale-kube connect to HTTP servers. A failed handshake explains its cause.</summary>
public static class ClientTls
{
    private static readonly Oid ServerUsage = new("1.3.6.1.5.5.7.3.1");

    /// <param name="authorities">The trusted authorities; null for those that this machine trusts.</param>
    /// <param name="source">Where the authorities come from. Without them, the setting that would provide them.</param>
    public static SslClientAuthenticationOptions Trusting(X509Certificate2Collection? authorities, string source)
    {
        X509ChainPolicy policy = authorities is null ? OfflineChainPolicy.TrustingTheSystem() : OfflineChainPolicy.Trusting(authorities);
        policy.ApplicationPolicy.Add(ServerUsage);
        return new()
        {
            CertificateChainPolicy = policy,
            RemoteCertificateValidationCallback = (sender, shown, chain, errors) =>
            {
                if (authorities is not null && chain is not null && EndsAtIntermediate(chain, authorities))
                    errors &= ~SslPolicyErrors.RemoteCertificateChainErrors;
                return errors == SslPolicyErrors.None
                    ? true
                    : throw new AuthenticationException(Describe(authorities is not null, source, shown, chain, errors));
            },
        };
    }

    /// <exception cref="CryptographicException">The text has no certificate, or a damaged one.</exception>
    public static X509Certificate2Collection ReadCertificates(string pem)
    {
        X509Certificate2Collection read = [];
        read.ImportFromPem(pem);
        return read.Count > 0 ? read : throw new CryptographicException("it contains no certificate");
    }

    /// <param name="certificates">The client's certificate, optionally followed by intermediate ones.</param>
    /// <exception cref="CryptographicException">The text has no key for the certificate.</exception>
    /// <exception cref="ArgumentException">The key belongs to another certificate.</exception>
    public static SslStreamCertificateContext Identity(X509Certificate2Collection certificates, string keyPem) =>
        SslStreamCertificateContext.Create(
            X509Certificate2.CreateFromPem(certificates[0].ExportCertificatePem(), keyPem), [.. certificates.Skip(1)], offline: true);

    /// <summary>
    /// Whether a chain only lacks the root above a trusted authority. The authority of a cluster is often an intermediate one, which
    /// kubectl and curl accept without its root.
    /// </summary>
    private static bool EndsAtIntermediate(X509Chain chain, X509Certificate2Collection authorities) =>
        chain.ChainStatus is [{ Status: X509ChainStatusFlags.PartialChain }]
        && chain.ChainElements.Any(link => authorities.Any(a => a.RawDataMemory.Span.SequenceEqual(link.Certificate.RawDataMemory.Span)));

    private static string Describe(bool hasAuthorities, string source, X509Certificate? shown, X509Chain? chain, SslPolicyErrors errors)
    {
        if (shown is not X509Certificate2 certificate)
            return "the server sent no certificate";
        if (chain?.ChainStatus.Any(s => s.Status == X509ChainStatusFlags.NotTimeValid) == true)
            return $"the server's certificate is only valid from {Day(certificate.NotBefore)} to {Day(certificate.NotAfter)}";
        if (!errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors))
            return $"the server's certificate ({certificate.Subject}) is not valid for this address";
        return hasAuthorities
            ? $"the server's certificate is not signed by the authority in {source}"
            : $"the server's certificate is not signed by an authority that this machine trusts; set the authority with {source}";
    }

    private static string Day(DateTime time) => time.ToUniversalTime().ToString("yyyy-MM-dd HH:mm'Z'");
}
