using System.Security.Cryptography.X509Certificates;

namespace GaleLb.Platform.Credentials;

/// <summary>
/// The policy for every TLS handshake and certificate chain. By default, .NET downloads missing issuers from the URLs in a certificate,
/// before any validation callback. The peer would choose where this process connects to, and block a thread for up to 15 s.
/// </summary>
/// <remarks>Compiled into each project that uses TLS, because they have no library in common.</remarks>
public static class OfflineChainPolicy
{
    /// <summary>Trusts the authorities of this machine.</summary>
    public static X509ChainPolicy TrustingTheSystem() =>
        new() { DisableCertificateDownloads = true, RevocationMode = X509RevocationMode.NoCheck };

    /// <summary>Trusts only these authorities.</summary>
    public static X509ChainPolicy Trusting(X509Certificate2Collection roots)
    {
        X509ChainPolicy policy = TrustingTheSystem();
        policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        policy.CustomTrustStore.AddRange(roots);
        return policy;
    }

    /// <summary>
    /// For handshakes in which a callback decides. .NET builds a chain anyway, and this saves it the search in the system's authorities.
    /// </summary>
    public static X509ChainPolicy TrustingNobody() => Trusting([]);
}
