using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using GaleLb.Executable;

namespace GaleLb.Cli.Api;

/// <summary>The TLS settings of galectl: trusted authorities and its own certificate.</summary>
internal static class ApiTrust
{
    private static readonly Oid ServerUsage = new("1.3.6.1.5.5.7.3.1");

    /// <param name="ca">A file with the trusted authorities; null for those that this machine trusts.</param>
    /// <param name="certificate">A file with the certificate of galectl, optionally followed by intermediate ones; null if there is
    /// none.</param>
    /// <param name="key">The file with the private key of that certificate.</param>
    /// <exception cref="UsageException">A file cannot be used. The message contains its name.</exception>
    public static SslClientAuthenticationOptions Of(string? ca, string? certificate, string? key)
    {
        if (certificate is null != key is null)
        {
            throw new UsageException("--cert and --key are needed together; only one of them is given");
        }

        SslClientAuthenticationOptions options = new()
        {
            CertificateChainPolicy = ca is null
                ? OfflineChainPolicy.TrustingTheSystem()
                : OfflineChainPolicy.Trusting(Use("--ca", ca, () => ReadAll(ca))),
            RemoteCertificateValidationCallback = (sender, shown, chain, errors) =>
                errors == SslPolicyErrors.None ? true : throw new AuthenticationException(Describe(ca, shown, chain, errors)),
        };
        options.CertificateChainPolicy.ApplicationPolicy.Add(ServerUsage);
        if (certificate is not null && key is not null)
        {
            X509Certificate2Collection others = Use("--cert", certificate, () => ReadAll(certificate));
            X509Certificate2 own = Use("--key", key, () => X509Certificate2.CreateFromPemFile(certificate, key));
            others.RemoveAt(0);
            options.ClientCertificateContext = SslStreamCertificateContext.Create(own, others, offline: true);
        }

        return options;
    }

    private static X509Certificate2Collection ReadAll(string path)
    {
        X509Certificate2Collection read = [];
        read.ImportFromPemFile(path);
        return read.Count > 0 ? read : throw new CryptographicException("it contains no certificate");
    }

    private static T Use<T>(string option, string path, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is CryptographicException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new UsageException($"{option}: {path} cannot be used: {e.Message}");
        }
    }

    private static string Describe(string? ca, X509Certificate? shown, X509Chain? chain, SslPolicyErrors errors)
    {
        if (shown is not X509Certificate2 certificate)
        {
            return "the server sent no certificate";
        }

        if (chain?.ChainStatus.Any(s => s.Status == X509ChainStatusFlags.NotTimeValid) == true)
        {
            return $"the server's certificate is only valid from {Day(certificate.NotBefore)} to {Day(certificate.NotAfter)}";
        }

        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors))
        {
            return ca is null
                ? "the server's certificate is not signed by an authority that this machine trusts; set the authority with --ca FILE"
                : $"the server's certificate is not signed by the authority in {ca}";
        }

        return $"the server's certificate ({certificate.Subject}) is not valid for this address";
    }

    private static string Day(DateTime time) => time.ToUniversalTime().ToString("yyyy-MM-dd HH:mm'Z'");
}
