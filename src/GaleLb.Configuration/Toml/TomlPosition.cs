using Tomlyn.Syntax;

namespace GaleLb.Configuration.Toml;

/// <summary>A position in a document. Lines and columns start at 1; columns count code points.</summary>
public readonly record struct TomlPosition(int Line, int Column) : IComparable<TomlPosition>
{
    /// <summary>The start of a document. Errors about something missing also use it.</summary>
    public static readonly TomlPosition Start = new(1, 1);

    internal static TomlPosition Of(SyntaxNodeBase node) => new(node.Span.Start.Line + 1, node.Span.Start.Column + 1);

    internal static TomlPosition Of(string text, int offset)
    {
        ReadOnlySpan<char> before = text.AsSpan(0, offset);
        int line = before.LastIndexOf('\n') + 1, column = 1;
        foreach (System.Text.Rune _ in before[line..].EnumerateRunes())
        {
            column++;
        }

        return new TomlPosition(before.Count('\n') + 1, column);
    }

    /// <summary>Returns the position in a document that has further lines before.</summary>
    internal TomlPosition After(int lines) => this with { Line = Line + lines };

    public int CompareTo(TomlPosition other) =>
        Line != other.Line ? Line.CompareTo(other.Line) : Column.CompareTo(other.Column);

    public override string ToString() => $"{Line}:{Column}";
}
