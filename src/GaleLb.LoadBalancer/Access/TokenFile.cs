using System.Collections.Immutable;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Platform;
using GaleLb.Platform.Credentials;
using GaleLb.Rpc.Security;

namespace GaleLb.LoadBalancer.Access;

/// <summary>Reads a file of tokens, one per line.</summary>
internal static class TokenFile
{
    /// <returns>The lines without comments and empty ones, with their numbers from 1.</returns>
    /// <exception cref="StartException">The file cannot be read or has no such line.</exception>
    public static ImmutableArray<(int Number, string Text)> Read(string path)
    {
        ImmutableArray<(int, string)> tokens;
        try
        {
            tokens = [.. TokenLines.Of(LimitedFile.ReadText(path))];
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw SecretText.FindTokenAsPath(path) is { } fault
                ? new StartException($"api_token_file or node_token_file: {fault}")
                : new StartException($"{path}: the tokens cannot be read: {error.Message}", error);
        }
        return tokens.IsEmpty ? throw new StartException($"{path}: contains no token; expected one token per line") : tokens;
    }
}
