namespace GaleLb.Platform.Credentials;

/// <summary>The bearer token that galectl or gale-kube sends.</summary>
public static class ClientToken
{
    /// <summary>Reads the first token of a file.</summary>
    /// <exception cref="InvalidDataException">The file cannot be used. The message contains its name, but not its content.</exception>
    public static string Read(string path)
    {
        string? line;
        try
        {
            line = LimitedFile.ReadText(path).Split('\r', '\n').Select(l => l.Trim()).FirstOrDefault(l => l.Length > 0 && l[0] != '#');
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new InvalidDataException(SecretText.FindTokenAsPath(path) ?? $"{path} cannot be read: {e.Message}", e);
        }

        if (line is null)
            throw new InvalidDataException($"{path} contains no token; expected one line with a token");
        // In the token file of a replica, a role may precede the token.
        string[] words = line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        string token = words[..^1].All(IsRole) ? words[^1] : line;
        return IsValid(token)
            ? token
            : throw new InvalidDataException($"the token in {path} is not one word of printable ASCII, or follows an unknown role");
    }

    public static bool IsValid(string token) => token.All(c => c is > ' ' and < '\x7F');

    private static bool IsRole(string word) =>
        word is "read" or "order" || word.Split(':', 2) is ["group" or "pools" or "nodes" or "allow", _];
}
