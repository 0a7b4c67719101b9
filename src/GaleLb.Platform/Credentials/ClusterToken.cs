using System.Buffers.Text;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace GaleLb.Platform.Credentials;

/// <summary>A token of galectl tokens: galelb1.NAME.SECRET.AUTHORITY. With the authority, its holder verifies the replicas.</summary>
public static class ClusterToken
{
    private const string Prefix = "galelb1.";
    private const int SecretLength = 48;

    public static string Create(string name, X509Certificate2 authority) =>
        $"{Prefix}{name}.{RandomNumberGenerator.GetHexString(SecretLength, true)}.{Base64Url.EncodeToString(authority.RawData)}";

    /// <summary>Returns null for another kind of token.</summary>
    public static string? NameOf(string token) =>
        token.StartsWith(Prefix, StringComparison.Ordinal) ? string.Join('.', token.Split('.').Skip(1).SkipLast(2)) : null;

    /// <summary>Returns null for another kind of token.</summary>
    /// <exception cref="InvalidDataException">The token is damaged.</exception>
    public static X509Certificate2? AuthorityOf(string token, string file)
    {
        try
        {
            string[] parts = token.Split('.');
            if (NameOf(token) is not null)
                return X509CertificateLoader.LoadCertificate(Base64Url.DecodeFromChars(parts[^1]));
            // In quotes, or without its beginning, it would pass for a token that needs no TLS. Each certificate begins with "MII".
            return parts is [.., { Length: SecretLength }, ['M', 'I', 'I', ..]] ? throw new FormatException() : null;
        }
        catch (Exception e) when (e is FormatException or CryptographicException)
        {
            throw new InvalidDataException($"{file}: the token is damaged; expected exactly what galectl tokens create printed", e);
        }
    }
}
