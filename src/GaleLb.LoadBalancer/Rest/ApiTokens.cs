using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>What a caller may do.</summary>
internal enum ApiRole
{
    Read,
    Order,
}

/// <summary>
/// The tokens of api_token_file. Each line has a token, optionally after its role, <c>read</c> or <c>order</c> (the default).
/// </summary>
internal sealed class ApiTokens(string path, ImmutableArray<(byte[] Token, ApiRole Role)> tokens)
{
    public string Path { get; } = path;

    /// <exception cref="StartException">The file cannot be read, a line is not as expected, or there is no token.</exception>
    public static ApiTokens Load(string path)
    {
        Dictionary<string, int> places = new(StringComparer.Ordinal);
        ImmutableArray<(byte[], ApiRole)>.Builder tokens = ImmutableArray.CreateBuilder<(byte[], ApiRole)>();
        foreach ((int number, string line) in TokenFile.Read(path))
        {
            // Do not show the line, as it may contain a token.
            (string token, ApiRole role) = line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries) switch
            {
                ["read" or "order"] => throw new StartException($"{path}:{number}: a role without a token"),
                [var only] => (only, ApiRole.Order),
                ["order", var named] => (named, ApiRole.Order),
                ["read", var named] => (named, ApiRole.Read),
                _ => throw new StartException($"{path}:{number}: expected TOKEN, \"read TOKEN\" or \"order TOKEN\""),
            };
            if (!token.All(c => c is > ' ' and < '\x7F'))
                throw new StartException($"{path}:{number}: the token contains characters other than printable ASCII");
            if (!places.TryAdd(token, number))
                throw new StartException($"{path}:{number}: the same token is already in line {places[token]}");
            tokens.Add((Encoding.ASCII.GetBytes(token), role));
        }
        return new ApiTokens(path, tokens.ToImmutable());
    }

    /// <summary>The role of a token; null if the token is unknown.</summary>
    public ApiRole? RoleOf(string token)
    {
        byte[] shown = Encoding.UTF8.GetBytes(token);
        ApiRole? found = null;
        // Compare all tokens, so that the time does not reveal which one was similar.
        foreach ((byte[] known, ApiRole role) in tokens)
        {
            if (CryptographicOperations.FixedTimeEquals(shown, known))
                found = role;
        }
        return found;
    }
}
