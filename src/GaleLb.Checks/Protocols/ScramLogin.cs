using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace GaleLb.Checks.Protocols;

/// <summary>The client's messages in one login by SCRAM-SHA-256 (RFC 5802 and 7677), without channel binding.</summary>
internal sealed class ScramLogin(string password)
{
    public const string Name = "SCRAM-SHA-256";

    /// <summary>The server chooses this work, and the timeout cannot interrupt it. The default of PostgreSQL is 4096.</summary>
    private const int IterationsMax = 100_000;

    private static readonly SaltedPasswords Passwords = new(capacity: 8192, (text, salt, iterations) =>
        Rfc2898DeriveBytes.Pbkdf2(text, salt, iterations, HashAlgorithmName.SHA256, SHA256.HashSizeInBytes));

    private readonly string _nonce = RandomNumberGenerator.GetHexString(36);

    /// <summary>It has no user, because PostgreSQL takes that from the startup message.</summary>
    public string First => $"n,,n=,r={_nonce}";

    /// <summary>Returns the answer to the server's first message, and the last message of a server that knows the password.</summary>
    /// <exception cref="InvalidDataException">The message is wrong.</exception>
    public async Task<(string Answer, string Confirmation)> ProveAsync(string challenge, CancellationToken timeout)
    {
        (string nonce, byte[] salt, int iterations) = Parse(challenge);
        byte[] salted = await Passwords.GetAsync(password, salt, iterations, timeout);
        // "biws" is "n,," in Base64.
        string answer = $"c=biws,r={nonce}";
        byte[] dialogue = Encoding.UTF8.GetBytes($"n=,r={_nonce},{challenge},{answer}");
        byte[] clientKey = HMACSHA256.HashData(salted, "Client Key"u8), serverKey = HMACSHA256.HashData(salted, "Server Key"u8);
        byte[] proof = [.. clientKey.Zip(HMACSHA256.HashData(SHA256.HashData(clientKey), dialogue), (a, b) => (byte)(a ^ b))];
        return ($"{answer},p={Convert.ToBase64String(proof)}", $"v={Convert.ToBase64String(HMACSHA256.HashData(serverKey, dialogue))}");
    }

    private (string Nonce, byte[] Salt, int Iterations) Parse(string challenge)
    {
        if (challenge.Split(',') is not [['r', '=', .. var nonce], ['s', '=', .. var salt], ['i', '=', .. var count], ..]
            || !nonce.StartsWith(_nonce, StringComparison.Ordinal) || !Base64.IsValid(salt))
        {
            throw new InvalidDataException($"sent an invalid message of {Name}");
        }

        if (!int.TryParse(count, CultureInfo.InvariantCulture, out int iterations) || iterations is < 1 or > IterationsMax)
            throw new InvalidDataException($"has a password whose scram_iterations are not from 1 to {IterationsMax}");
        return (nonce, Convert.FromBase64String(salt), iterations);
    }
}
