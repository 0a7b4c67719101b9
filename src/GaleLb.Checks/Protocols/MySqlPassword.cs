using System.Security.Cryptography;
using System.Text;

namespace GaleLb.Checks.Protocols;

/// <summary>The computations of the default login methods of MariaDB and MySQL.</summary>
internal static class MySqlPassword
{
    public const string Native = "mysql_native_password";
    public const string CachingSha2 = "caching_sha2_password";
    public const string Old = "mysql_old_password";

    /// <summary>
    /// Returns an answer without the password that makes a server refuse the login, or try the user's next method. An answer of the wrong
    /// length, like none at all, is an error of the handshake for two methods, and the server counts those. parsec goes on after an empty
    /// answer, and then counts a wrong signature.
    /// </summary>
    public static byte[] Decline(string method) => new byte[method switch { "client_ed25519" => 64, Old => 9, _ => 1 }];

    /// <summary>Returns what shows a server that the client knows the password.</summary>
    public static byte[] Prove(string method, string password, byte[] nonce)
    {
        if (password.Length == 0)
            return [];
        HashAlgorithmName algorithm = method == Native ? HashAlgorithmName.SHA1 : HashAlgorithmName.SHA256;
        byte[] once = Hash(Encoding.UTF8.GetBytes(password)), twice = Hash(once);
        return Xor(once, Hash(method == Native ? [.. nonce, .. twice] : [.. twice, .. nonce]));

        byte[] Hash(byte[] data) => CryptographicOperations.HashData(algorithm, data);
    }

    /// <summary>Encrypts the password for a server that does not have it in its cache.</summary>
    /// <returns>Null if the key cannot be used, or is too short for the password.</returns>
    public static byte[]? Encrypt(string password, byte[] nonce, string publicKeyPem)
    {
        try
        {
            using RSA key = RSA.Create();
            key.ImportFromPem(publicKeyPem);
            return key.Encrypt(Xor([.. Encoding.UTF8.GetBytes(password), 0], nonce), RSAEncryptionPadding.OaepSHA1);
        }
        catch (Exception error) when (error is CryptographicException or ArgumentException)
        {
            return null;
        }
    }

    private static byte[] Xor(byte[] bytes, byte[] repeated) => [.. bytes.Select((b, i) => (byte)(b ^ repeated[i % repeated.Length]))];
}
