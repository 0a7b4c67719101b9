using System.Buffers.Text;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace GaleLb.Executable;

/// <summary>A token of galectl tokens: galelb1.NAME.SECRET.AUTHORITY. With the authority, its holder verifies the replicas.</summary>
internal static class ClusterToken
{
    private const string Prefix = "galelb1.";

    public static string Create(string name, X509Certificate2 authority) =>
        $"{Prefix}{name}.{RandomNumberGenerator.GetHexString(48, lowercase: true)}.{Base64Url.EncodeToString(authority.RawData)}";

    /// <summary>Returns null for another kind of token.</summary>
    public static string? NameOf(string token) =>
        token.StartsWith(Prefix, StringComparison.Ordinal) ? string.Join('.', token.Split('.').Skip(1).SkipLast(2)) : null;

    /// <summary>Returns null for another kind of token.</summary>
    /// <exception cref="InvalidDataException">The token is damaged.</exception>
    public static X509Certificate2? AuthorityOf(string token, string file)
    {
        try
        {
            return NameOf(token) is null ? null : X509CertificateLoader.LoadCertificate(Base64Url.DecodeFromChars(token.Split('.')[^1]));
        }
        catch (Exception e) when (e is FormatException or CryptographicException)
        {
            throw new InvalidDataException($"{file}: the token is damaged; expected the whole line that galectl tokens create printed", e);
        }
    }
}
