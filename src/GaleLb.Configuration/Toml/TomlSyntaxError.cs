using GaleLb.Platform.Credentials;
using Tomlyn.Syntax;

namespace GaleLb.Configuration.Toml;

/// <summary>
/// Converts syntax errors of Tomlyn to messages that state what was found and what was expected, like other configuration errors.
/// </summary>
internal static class TomlSyntaxError
{
    private const string Key = "a key (letters, digits, - and _, or a quoted string)";
    private const string Value = "a string in quotation marks (\" or '), a number (64 bits, no leading zeros), true or false, [ or {";

    /// <summary>
    /// Maps messages of Tomlyn's parser to what is expected. A message is recognized by its start and end, because the middle quotes the
    /// document. The last field tells whether a value can precede the position. All other messages are about the characters of a value.
    /// </summary>
    private static readonly (string Start, string End, string Expected, bool IsAfterValue)[] Expectations =
    [
        ("Expecting `=`", "", "= after the key", false),
        ("Unexpected token [", "] found", Key, false),
        ("Unexpected token ", " for a base key", Key, false),
        ("Unexpected token found `]]`", "(token: `closebracket`)", "the end of the line after ]", false),
        ("Unexpected token ", "(token: `closebracket`)", "] to close the header", false),
        ("Unexpected token ", "(token: `closebracketdouble`)", "]] to close the header", false),
        ("Unexpected token ", "`newline`", "the end of the line", true),
        ("Unexpected token ", " for an array", ", or ] in the array", true),
        ("Missing a `,`", "", ", or ] in the array", true),
        ("Unexpected token end-of-line", "", "a value", false),
        ("Unexpected token ", " for a value", "a value", true),
        ("Unexpected token ", "", "one comma between keys, or } at the end of the inline table", true),
    ];

    private static readonly string[] EscapeErrors = ["Invalid escape", "Unexpected escape", "Invalid Unicode"];

    /// <summary>Whether an error is at the end of the file. When Tomlyn reaches it a second time, it reports offset 0.</summary>
    public static bool IsAtEnd(DiagnosticMessage error) =>
        error.Span.Offset == 0 && error.Message.Contains("<eof>", StringComparison.Ordinal);

    /// <summary>Converts the first error of a document. The others are mostly consequences of it.</summary>
    public static TomlException Of(DocumentSyntax document, IEnumerable<DiagnosticMessage> errors, string text)
    {
        (int at, string message) = errors
            .Select(e => (At: IsAtEnd(e) ? text.Length : Math.Min(e.Span.Offset, text.Length), e.Message))
            .MinBy(e => e.At);
        string key = KeyAt(document, text, at);
        (int start, string detail) = Describe(document, text, at, message, key);
        return new TomlException(TomlPosition.Of(text, start), key, detail);
    }

    /// <summary>Finds the start of the word at or before an offset.</summary>
    public static int WordStart(string text, int at)
    {
        while (at > 0 && !IsBetweenWords(text[at - 1]))
        {
            at--;
        }

        return at;
    }

    private static (int At, string Detail) Describe(DocumentSyntax document, string text, int at, string message, string key)
    {
        if (message.StartsWith("Invalid newline", StringComparison.Ordinal)
            || message.StartsWith("Invalid End-Of-File", StringComparison.Ordinal))
        {
            SyntaxNode? opened = document.Descendants().OfType<StringValueSyntax>().Where(s => s.Span.Offset <= at)
                .MaxBy(s => s.Span.Offset);
            return (opened?.Span.Offset ?? at, $"the string is not closed; expected a quotation mark before {TomlText.Found(text, at)}");
        }

        if (EscapeErrors.Any(e => message.StartsWith(e, StringComparison.Ordinal))
            && text.LastIndexOf('\\', Math.Min(at, text.Length - 1)) is >= 0 and int backslash)
        {
            string escape = text[backslash..Math.Min(WordEnd(text, backslash), backslash + "\\UHHHHHHHH".Length)];
            string shown = SecretText.MayBeIn(escape, key) ? escape[..2] : escape;
            return (backslash, $"{shown} is no escape; expected one of \\b \\t \\n \\f \\r \\e \\\" \\\\ \\xHH \\uHHHH \\UHHHHHHHH, "
                + "or a 'literal string', which has no escapes");
        }

        (string Start, string End, string? Expected, bool IsAfterValue) found = Expectations.FirstOrDefault(e =>
            message.StartsWith(e.Start, StringComparison.Ordinal) && message.EndsWith(e.End, StringComparison.Ordinal));
        bool isInWord = at < text.Length && !IsBetweenWords(text[at]);
        int start = found.Expected is null || (found.IsAfterValue && isInWord) ? WordStart(text, at) : at;
        bool isWordInPlaceOfValue = found.Expected == "a value" && isInWord;
        if (start < at || found.Expected is null || isWordInPlaceOfValue)
        {
            string written = text[start..WordEnd(text, at)];
            string word = SecretText.MayBeIn(written, key) ? "the text here" : TomlText.Cut(written);
            string lower = word.ToLowerInvariant();
            return (start, $"{word} is not a value; expected {(lower is "true" or "false" ? lower : Value)}");
        }

        return (at, $"expected {found.Expected}, found {TomlText.Found(text, at)}");
    }

    /// <summary>Returns the dotted key whose value or line contains an offset; empty if there is none.</summary>
    /// <remarks>A word that no = has followed yet does not count. It can be a pasted token, or the rest of a misquoted password.</remarks>
    private static string KeyAt(DocumentSyntax document, string text, int at)
    {
        IEnumerable<KeyValueSyntax> begun = document.Descendants().OfType<KeyValueSyntax>()
            .Where(k => k.Span.Offset <= at && text.AsSpan(k.Span.Offset, at - k.Span.Offset).Contains('='));
        SyntaxNodeBase? node = begun
            .Where(k => k.Span.End.Offset >= at || !text.AsSpan(k.Span.End.Offset, at - k.Span.End.Offset).Contains('\n'))
            .Where(k => !SecretText.StartsWithPaddedWord(text.AsSpan(k.Span.Offset)))
            .MaxBy(k => k.Span.Offset);
        List<string> path = [];
        for (; node is not null; node = node.Parent)
        {
            KeySyntax? key = (node as KeyValueSyntax)?.Key ?? (node as TableSyntaxBase)?.Name;
            if (key?.Key is not null && key.DotKeys.All(d => d.Key is not null))
            {
                path.InsertRange(0, TomlTreeBuilder.Parts(key).Select(TomlTreeBuilder.NameOf));
            }
        }

        return TomlText.Path(path);
    }

    private static int WordEnd(string text, int at)
    {
        while (at < text.Length && !IsBetweenWords(text[at]))
        {
            at++;
        }

        return at;
    }

    private static bool IsBetweenWords(char c) => char.IsWhiteSpace(c) || "=,[]{}#\"'".Contains(c, StringComparison.Ordinal);
}
