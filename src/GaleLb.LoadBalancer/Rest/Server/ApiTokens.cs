using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Rest.Server;

/// <summary>What a caller may do.</summary>
internal enum ApiRole
{
    Read,
    Write,
}

/// <summary>
/// The tokens of api_token_file. Each line has a token, optionally after its role: <c>read</c>, <c>order</c> (the default), or
/// <c>group:NAME</c>, which may read, and change that group. The options of a <see cref="GroupScope"/> can follow that role.
/// </summary>
internal sealed class ApiTokens(string path, ImmutableArray<(byte[] Token, ApiRole Role, GroupScope? Group)> tokens)
{
    public string Path { get; } = path;

    /// <exception cref="StartException">The file cannot be read, a line is not as expected, or there is no token.</exception>
    public static ApiTokens Load(string path)
    {
        Dictionary<string, int> lines = new(StringComparer.Ordinal);
        ImmutableArray<(byte[], ApiRole, GroupScope?)>.Builder tokens = ImmutableArray.CreateBuilder<(byte[], ApiRole, GroupScope?)>();
        foreach ((int number, string line) in TokenFile.Read(path))
        {
            // Do not show the line, as it may contain a token.
            string[] words = line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
            GroupScope? group = GroupScope.Read(words, $"{path}:{number}");
            (string token, ApiRole role) = words switch
            {
                ["read" or "order"] => throw new StartException($"{path}:{number}: a role without a token"),
                [var only] => (only, ApiRole.Write),
                ["order", var named] => (named, ApiRole.Write),
                ["read", var named] => (named, ApiRole.Read),
                [.., var named] when group is not null => (named, ApiRole.Read),
                _ => throw new StartException(
                    $"{path}:{number}: expected TOKEN, \"read TOKEN\", \"order TOKEN\" or \"{GroupScope.Syntax}\""),
            };
            if (!token.All(c => c is > ' ' and < '\x7F'))
                throw new StartException($"{path}:{number}: the token contains characters other than printable ASCII");
            if (!lines.TryAdd(token, number))
                throw new StartException($"{path}:{number}: the same token is already in line {lines[token]}");
            tokens.Add((Encoding.ASCII.GetBytes(token), role, group));
        }
        return new ApiTokens(path, tokens.ToImmutable());
    }

    /// <summary>The role of a token; null if the token is unknown.</summary>
    public ApiRole? RoleOf(string token) => Find(token)?.Role;

    /// <summary>The group that a token with the role read may change; null if there is none.</summary>
    public GroupScope? GroupOf(string token) => Find(token)?.Group;

    private (ApiRole Role, GroupScope? Group)? Find(string token)
    {
        byte[] shown = Encoding.UTF8.GetBytes(token);
        (ApiRole, GroupScope?)? found = null;
        // Compare all tokens, so that the time does not reveal which one was similar.
        foreach ((byte[] known, ApiRole role, GroupScope? group) in tokens)
        {
            if (CryptographicOperations.FixedTimeEquals(shown, known))
                found = (role, group);
        }
        return found;
    }
}
