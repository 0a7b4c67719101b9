using System.Text.RegularExpressions;

namespace GaleLb.Platform.Credentials;

/// <summary>Recognizes what a message about a mistake must not quote, because such messages reach logs.</summary>
public static partial class SecretText
{
    /// <summary>Stands for a value that is not quoted.</summary>
    public const string Hidden = "the value";

    /// <summary>A value such as 0, "" or 5s is no secret.</summary>
    private const int LengthMin = 3;
    private const int TokenLengthMin = 12;

    /// <summary>Returns a message if a token may have been given in place of its file; null if the path can be quoted.</summary>
    public static string? FindTokenAsPath(string path)
    {
        // A token in base64 can contain slashes, and the caller may have put a directory before it.
        string? directory = Path.GetDirectoryName(path);
        while (directory is { Length: > 0 } && !Directory.Exists(directory))
        {
            directory = Path.GetDirectoryName(directory);
        }

        string missing = path[(directory?.Length ?? 0)..].TrimStart('/');
        bool isLikeAFile = missing.Contains('.', StringComparison.Ordinal) || missing.Contains("token", StringComparison.Ordinal);
        bool mayBeToken = IsCredential(path) || (missing.Length >= TokenLengthMin && !isLikeAFile);
        return mayBeToken && !Path.Exists(path)
            ? "the token file cannot be found, and its name may be a token; expected the path of a file that this account can read"
            : null;
    }

    /// <summary>Whether a text contains a token of GaleLB, a JSON web token, or PEM, which may itself be in base64.</summary>
    public static bool IsCredential(string text) => Credential().IsMatch(text);

    /// <summary>Whether a value may be secret, by its form or by its dotted key.</summary>
    public static bool MayBeIn(string value, string key) =>
        value.Length >= LengthMin && (HasSecretForm(value) || SecretKey().IsMatch(key));

    public static bool HasSecretForm(string value) => IsCredential(value) || Login().IsMatch(value);

    /// <summary>Whether the first line is only a word in base64, whose padding TOML takes for the = after a key.</summary>
    public static bool StartsWithPaddedWord(ReadOnlySpan<char> text) => PaddedWord().IsMatch(text);

    [GeneratedRegex(@"\A\s*[\w.-]{6,}=+[ \t]*(?:[\r\n#]|\z)", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex PaddedWord();

    [GeneratedRegex(
        @"galelb(?:1\.\S{1,64}|-local)\.[0-9a-f]{48}|eyJ[\w-]{8,512}\.eyJ|-----BEGIN|LS0tLS1CRUdJT", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Credential();

    /// <summary>Finds an option of a command line, USER:PASSWORD@HOST, the query of a URL, and the value of a header.</summary>
    [GeneratedRegex(@"\s--?[a-zA-Z]|:[^\s:]+@|\?[\w-]+=|\w: \S|Bearer ", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Login();

    /// <summary>Finds the keys of programs and of what checks send, and those that users expect to take a secret.</summary>
    [GeneratedRegex(
        @"\b(?:exec|on_hold|on_release|http|send|steps|headers|query|secret)\b|pass(?:word|wd|\b)|token", RegexOptions.None,
        Timeout.Infinite)]
    private static partial Regex SecretKey();
}
