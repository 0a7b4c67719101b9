using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace GaleLb.Platform.Credentials;

/// <summary>Names a cluster key, in messages and in TLS.</summary>
public static class KeyNames
{
    /// <summary>The id with which a replica tells the others that it cannot read its key.</summary>
    public const string Unreadable = "unreadable";

    /// <summary>The name that replicas have with any key.</summary>
    public const string Common = "gale-lb";

    private const string Domain = ".gale-lb.invalid";

    /// <summary>The DNS names for which the authority of a key can vouch, with those below them.</summary>
    public static IEnumerable<string> Permitted => [Common, Domain[1..]];

    public static string IdOf(PublicKey key) => Convert.ToHexStringLower(SHA256.HashData(key.ExportSubjectPublicKeyInfo()), 0, 8);

    /// <summary>The name in the certificates of all replicas. By asking for it (SNI), a caller says which key it knows.</summary>
    public static string ServerName(string id) => id + Domain;

    /// <summary>Returns the id in a server name; null if it has none.</summary>
    public static string? IdIn(string? name) =>
        name?.Split('.')[0] is { } id && name == ServerName(id) && id.All(char.IsAsciiLetterOrDigit) ? id : null;
}
