using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using GaleLb.Platform.Credentials;
using GaleLb.State.Services;

namespace GaleLb.Checks.Protocols;

/// <summary>The TLS handshake of a check.</summary>
internal static class TlsOptions
{
    public static SslClientAuthenticationOptions For(CheckTarget target, Credentials credentials)
    {
        ServiceCheck check = target.Check;
        string host = check.Host.Length > 0 ? check.Host : target.EndPoint.Address.ToString();
        return new SslClientAuthenticationOptions
        {
            TargetHost = host,
            ApplicationProtocols = check.Type == CheckType.Grpc ? [SslApplicationProtocol.Http2] : null,
            ClientCertificateContext = credentials.Identity,
            // A resumed session shows no certificate, in either direction.
            AllowTlsResume = !check.Verify && credentials.Identity is null,
            CertificateChainPolicy = ChainPolicy(check, credentials),
            // Verification is off if the operator says so, or if a node checks itself.
            RemoteCertificateValidationCallback = (_, _, chain, errors) => !check.Verify || errors == SslPolicyErrors.None
                ? true
                : throw new AuthenticationException(Describe(check, host, chain, errors)),
        };
    }

    private static X509ChainPolicy ChainPolicy(ServiceCheck check, Credentials credentials)
    {
        if (!check.Verify)
            return OfflineChainPolicy.TrustingNobody();
        return credentials.Authorities is { } own ? OfflineChainPolicy.Trusting(own) : OfflineChainPolicy.TrustingTheSystem();
    }

    private static string Describe(ServiceCheck check, string host, X509Chain? chain, SslPolicyErrors errors)
    {
        if (chain is null || errors.HasFlag(SslPolicyErrors.RemoteCertificateNotAvailable))
            return "the server sent no certificate";
        if (!errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors))
            return $"the server's certificate is not valid for {host}";
        X509ChainStatusFlags faults = chain.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, (all, one) => all | one.Status);
        bool isIssuerKnown = !faults.HasFlag(X509ChainStatusFlags.PartialChain) && !faults.HasFlag(X509ChainStatusFlags.UntrustedRoot);
        if (isIssuerKnown)
            return $"the server's certificate is not accepted: {faults}";
        return $"the issuer {AnswerText.Quote(chain.ChainElements[^1].Certificate.Issuer)} is unknown; expected a server that sends its "
            + $"intermediate certificates, and a root authority {(check.CaFile.Length > 0 ? "in ca_file" : "that this machine trusts")}";
    }
}
