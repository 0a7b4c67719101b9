using System.Buffers;
using System.Globalization;
using System.Text;
using GaleLb.Platform.Credentials;

namespace GaleLb.Configuration.Toml;

/// <summary>Formats parts of a document for messages.</summary>
internal static class TomlText
{
    private const int ShownMax = 60;

    private static readonly SearchValues<char> BareKeyCharacters =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_");

    /// <summary>Formats a key, with quotation marks only if it needs them.</summary>
    public static string Key(string key)
    {
        if (key.Length > 0 && !key.AsSpan().ContainsAnyExcept(BareKeyCharacters))
        {
            return Cut(key);
        }

        return Quote(SecretText.HasSecretForm(key) ? "…" : key);
    }

    /// <summary>Formats a dotted key.</summary>
    public static string Path(IEnumerable<string> keys) => string.Join('.', keys.Select(Key));

    /// <summary>Returns the text, truncated if it is long.</summary>
    public static string Cut(ReadOnlySpan<char> text) =>
        text.Length <= ShownMax ? text.ToString() : string.Concat(text[..ShownMax], "…");

    /// <summary>Formats a string in quotation marks on one line, truncated if it is long.</summary>
    public static string Quote(string value)
    {
        StringBuilder shown = new("\"");
        int count = 0;
        foreach (Rune rune in value.EnumerateRunes())
        {
            if (count++ == ShownMax)
            {
                shown.Append('…');
                break;
            }

            shown.Append(rune.Value switch
            {
                '"' => "\\\"",
                '\\' => "\\\\",
                '\n' => "\\n",
                '\r' => "\\r",
                '\t' => "\\t",
                _ => Rune.IsControl(rune) ? string.Create(CultureInfo.InvariantCulture, $"\\u{rune.Value:X4}") : rune.ToString(),
            });
        }

        return shown.Append('"').ToString();
    }

    /// <summary>Describes the character at an offset, for an error message.</summary>
    public static string Found(string text, int offset)
    {
        if (offset >= text.Length)
        {
            return "the end of the file";
        }

        if (text[offset] is '\n' or '\r')
        {
            return "the end of the line";
        }

        Rune rune = Rune.GetRuneAt(text, offset);
        return Rune.IsControl(rune) || (Rune.IsWhiteSpace(rune) && rune.Value != ' ')
            ? string.Create(CultureInfo.InvariantCulture, $"U+{rune.Value:X4}")
            : $"'{rune}'";
    }
}
