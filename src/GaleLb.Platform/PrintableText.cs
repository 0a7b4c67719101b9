using System.Buffers;
using System.Globalization;
using System.Text;

namespace GaleLb.Platform;

/// <summary>
/// Makes text of users, nodes and files safe for terminals and logs: it stays on one line, contains no control sequences, and
/// cannot hide or reorder other text.
/// </summary>
public static class PrintableText
{
    /// <summary>
    /// Escapes control characters, line separators, invisible characters and those that change the text direction, for example as
    /// <c>\n</c>, <c>\x1b</c> and <c>\u202e</c>.
    /// </summary>
    public static string Of(string text)
    {
        if (!text.AsSpan().ContainsAnyExceptInRange(' ', '~'))
            return text;
        StringBuilder? escaped = null;
        for (int at = 0; at < text.Length;)
        {
            bool isWhole = Rune.DecodeFromUtf16(text.AsSpan(at), out Rune rune, out int length) == OperationStatus.Done;
            if (isWhole && IsPlain(rune))
            {
                escaped?.Append(text, at, length);
            }
            else
            {
                escaped ??= new StringBuilder(text, 0, at, text.Length + 16);
                escaped.Append(Escape(isWhole ? rune.Value : text[at]));
            }

            at += length;
        }

        return escaped?.ToString() ?? text;
    }

    /// <summary>Whether a character needs no escape. Zero-width joiners need none, because some languages and emoji use them.</summary>
    public static bool IsPlain(Rune rune) => rune.Value is 0x200C or 0x200D || Rune.GetUnicodeCategory(rune)
        is not (UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator);

    private static string Escape(int value) => value switch
    {
        '\n' => "\\n",
        '\r' => "\\r",
        '\t' => "\\t",
        <= 0xFF => $"\\x{value:x2}",
        <= 0xFFFF => $"\\u{value:x4}",
        _ => $"\\U{value:x8}",
    };
}
