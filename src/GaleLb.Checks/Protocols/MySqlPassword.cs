using System.Security.Cryptography;
using System.Text;

namespace GaleLb.Checks.Protocols;

/// <summary>The computations of the default login methods of MariaDB and MySQL.</summary>
internal static class MySqlPassword
{
    public const string Native = "mysql_native_password";
    public const string CachingSha2 = "caching_sha2_password";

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
    /// <exception cref="InvalidDataException">The key cannot be used.</exception>
    public static byte[] Encrypt(string password, byte[] nonce, string publicKeyPem)
    {
        try
        {
            using RSA key = RSA.Create();
            key.ImportFromPem(publicKeyPem);
            return key.Encrypt(Xor([.. Encoding.UTF8.GetBytes(password), 0], nonce), RSAEncryptionPadding.OaepSHA1);
        }
        catch (Exception error) when (error is CryptographicException or ArgumentException)
        {
            throw new InvalidDataException("sent no public key that can encrypt the password", error);
        }
    }

    private static byte[] Xor(byte[] bytes, byte[] repeated) => [.. bytes.Select((b, i) => (byte)(b ^ repeated[i % repeated.Length]))];
}
