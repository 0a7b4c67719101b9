using System.Buffers;
using System.Text;
using System.Text.Unicode;
using Tomlyn;
using Tomlyn.Parsing;
using Tomlyn.Syntax;

namespace GaleLb.Configuration.Toml;

/// <summary>Reads TOML 1.1 documents with the parser of Tomlyn. Errors state the position, what was found and what was expected.</summary>
public static class TomlReader
{
    /// <summary>The maximum nesting depth of arrays and inline tables, and the maximum number of dots in a key.</summary>
    public const int DepthMax = 128;

    /// <summary>
    /// The part of a larger document that is parsed first. A large file that is not TOML usually has errors at its beginning, and Tomlyn
    /// needs seconds to find all of its errors.
    /// </summary>
    private const int BeginningMax = 64 * 1024;

    /// <summary>More than the length of any token that contains white space, except strings.</summary>
    internal const int LongestToken = 64;

    /// <summary>A larger document is parsed in parts, because Tomlyn's syntax tree takes many times the memory of the text.</summary>
    private const int PartBytesMax = 1024 * 1024;

    // Tomlyn counts the document itself as one level.
    private static readonly TomlSerializerOptions Options = new() { MaxDepth = DepthMax + 1 };

    private static readonly SearchValues<char> ControlCharacters =
        SearchValues.Create([.. Enumerable.Range(0, ' ').Select(c => (char)c).Except(['\t', '\n']), '\x7F']);

    /// <summary>Parses a UTF-8 document.</summary>
    /// <exception cref="TomlException">The bytes are not UTF-8 or not TOML.</exception>
    public static TomlTable Read(ReadOnlySpan<byte> utf8) => new TomlTreeBuilder().Add(ParseDocument(utf8), linesBefore: 0);

    /// <summary>Parses a UTF-8 document that may be large. None of its sections may be larger than a part.</summary>
    /// <param name="betweenParts">Gets the beginning of the document each time it has grown.</param>
    /// <exception cref="TomlException">The bytes are not UTF-8 or not TOML.</exception>
    public static TomlTable ReadInParts(ReadOnlySpan<byte> utf8, Action<TomlTable> betweenParts, int valuesMax = TomlTreeBuilder.ValuesMax)
    {
        TomlTreeBuilder tree = new(valuesMax);
        for (int linesBefore = 0; ;)
        {
            ReadOnlySpan<byte> part = FirstPart(utf8);
            TomlTable root = tree.Add(ParsePart(part, linesBefore), linesBefore);
            if (part.Length == utf8.Length)
            {
                return root;
            }

            betweenParts(root);
            linesBefore += part.Count((byte)'\n');
            utf8 = utf8[part.Length..];
        }
    }

    /// <summary>A part ends before a header. If that is really a line within a value, the part has a syntax error.</summary>
    private static ReadOnlySpan<byte> FirstPart(ReadOnlySpan<byte> utf8) =>
        utf8.Length > PartBytesMax && utf8[..PartBytesMax].LastIndexOf("\n[["u8) is >= 0 and int end ? utf8[..(end + 1)] : utf8;

    private static DocumentSyntax ParsePart(ReadOnlySpan<byte> utf8, int linesBefore)
    {
        try
        {
            if (utf8.Length <= PartBytesMax)
            {
                return ParseDocument(utf8);
            }

            // Most likely it is no TOML at all, which its beginning shows. The cut must not split a character.
            Decode(utf8[..(utf8[..PartBytesMax].LastIndexOfAnyInRange((byte)' ', (byte)'~') + 1)]);
            throw new TomlException(
                TomlPosition.Start, "",
                $"the section is larger than {PartBytesMax >> 20} MiB; expected smaller ones, each with a [[header]] at the beginning of "
                + "a line");
        }
        catch (TomlException e) when (linesBefore > 0)
        {
            throw new TomlException(e.Position?.After(linesBefore), e.Key, e.Detail);
        }
    }

    private static DocumentSyntax ParseDocument(ReadOnlySpan<byte> utf8)
    {
        (string file, string text) = Decode(utf8);
        DocumentSyntax document = Parse(file, out DiagnosticMessage[] errors);
        return errors.Length > 0 ? throw TomlSyntaxError.Of(document, errors, text) : document;
    }

    /// <summary>Checks the characters and the beginning of a document. Returns it with and without its byte order mark.</summary>
    private static (string File, string Text) Decode(ReadOnlySpan<byte> utf8)
    {
        if (!Utf8.IsValid(utf8))
        {
            throw BadByte(utf8);
        }

        const char byteOrderMark = '\uFEFF';
        string file = Encoding.UTF8.GetString(utf8);
        string text = file.StartsWith(byteOrderMark) ? file[1..] : file;
        CheckControlCharacters(text);
        CheckBeginning(file, text, BeginningMax);
        return (file, text);
    }

    /// <summary>Rejects a document that has an error in its first characters.</summary>
    /// <param name="file">The text with its byte order mark, if there is one.</param>
    internal static void CheckBeginning(string file, string text, int length)
    {
        if (text.Length <= length)
        {
            return;
        }

        DocumentSyntax document = Parse(file[..(file.Length - text.Length + length)], out DiagnosticMessage[] errors);

        // Errors near the cut may be caused by it: an incomplete word, escape or date, or an array that is still open.
        int certainEnd = TomlSyntaxError.WordStart(text, length) - LongestToken;
        DiagnosticMessage[] certain = [.. errors.Where(e => e.Span.Offset < certainEnd && !TomlSyntaxError.IsAtEnd(e))];
        if (certain.Length > 0)
        {
            throw TomlSyntaxError.Of(document, certain, text);
        }
    }

    private static DocumentSyntax Parse(string file, out DiagnosticMessage[] errors)
    {
        try
        {
            // Tomlyn skips a byte order mark, but fails if a backslash is the last character. Its validation is off for the reasons in
            // TomlTreeBuilder.
            DocumentSyntax document = SyntaxParser.Parse(file + '\n', Options, validate: false);
            errors = [.. document.Diagnostics.Where(e => !TomlTreeBuilder.ChecksItself(e))];
            return document;
        }
        catch (Tomlyn.TomlException)
        {
            throw new TomlException(null, "", $"values nest more than {DepthMax} deep; expected fewer levels");
        }
    }

    /// <summary>Rejects control characters, and carriage returns that no line feed follows.</summary>
    private static void CheckControlCharacters(string text)
    {
        int at = 0;
        while (text.AsSpan(at).IndexOfAny(ControlCharacters) is >= 0 and int next)
        {
            at += next;
            if (text[at] != '\r')
            {
                string hint = text[at] == '\0' ? "; the file may be in UTF-16, save it as UTF-8" : "";
                throw new TomlException(TomlPosition.Of(text, at), "",
                    $"found the control character {TomlText.Found(text, at)}; expected text, or an escape in a string{hint}");
            }

            if (at + 1 == text.Length || text[at + 1] != '\n')
            {
                throw new TomlException(
                    TomlPosition.Of(text, at), "", "a carriage return stands alone; expected a line to end in LF or CR LF");
            }

            at += 2;
        }
    }

    private static TomlException BadByte(ReadOnlySpan<byte> utf8)
    {
        int line = 1, column = 1, offset = 0;
        while (Rune.DecodeFromUtf8(utf8[offset..], out Rune rune, out int length) == OperationStatus.Done)
        {
            offset += length;
            (line, column) = rune.Value == '\n' ? (line + 1, 1) : (line, column + 1);
        }

        string hint = utf8.Length >= 2 && (utf8[0], utf8[1]) is (0xFF, 0xFE) or (0xFE, 0xFF)
            ? "; the file looks like UTF-16, save it as UTF-8"
            : "";
        return new TomlException(
            new TomlPosition(line, column), "", $"byte 0x{utf8[offset]:X2} is not UTF-8; expected a file in UTF-8{hint}");
    }
}
