using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using GaleLb.Platform;
using GaleLb.Platform.Credentials;

namespace GaleLb.Cli.Api;

/// <summary>The TLS settings of galectl: trusted authorities and its own certificate.</summary>
internal static class ApiTrust
{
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

        SslClientAuthenticationOptions options =
            ClientTls.Trusting(ca is null ? null : Use("--ca", ca, ClientTls.ReadCertificates), ca ?? "--ca FILE");
        if (certificate is not null && key is not null)
        {
            X509Certificate2Collection own = Use("--cert", certificate, ClientTls.ReadCertificates);
            options.ClientCertificateContext = Use("--key", key, pem => ClientTls.Identity(own, pem));
        }

        return options;
    }

    private static T Use<T>(string option, string path, Func<string, T> read)
    {
        try
        {
            return read(LimitedFile.ReadText(path));
        }
        catch (Exception e) when (e is CryptographicException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new UsageException($"{option}: {path} cannot be used: {e.Message}");
        }
    }
}
