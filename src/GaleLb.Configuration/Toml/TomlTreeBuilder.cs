using Tomlyn.Syntax;

namespace GaleLb.Configuration.Toml;

/// <summary>Converts Tomlyn's syntax tree to tables and values. Rejects duplicate definitions of keys and tables.</summary>
/// <remarks>
/// Tomlyn 2.11 can also check for duplicates, but it compares hash codes of keys. It misses some errors, such as <c>[a]</c>, <c>b = 1</c>,
/// <c>c = 2</c>, <c>[a.b]</c>. It also rejects different keys with equal hash codes, which vary between processes.
/// </remarks>
internal sealed class TomlTreeBuilder(int valuesMax = TomlTreeBuilder.ValuesMax)
{
    /// <summary>More than the largest export has. It limits the memory that a document takes.</summary>
    internal const int ValuesMax = 3_500_000;

    private readonly TomlTable _root = new(TomlPosition.Start, TomlTableOrigin.Header);

    /// <summary>The keys that lead to the current value, for messages.</summary>
    private readonly List<string> _path = [];

    private int _linesBefore;
    private int _values;

    /// <summary>Adds a document, or a further part of it that begins with a header. Returns the root.</summary>
    public TomlTable Add(DocumentSyntax document, int linesBefore)
    {
        _linesBefore = linesBefore;
        AddAll(_root, document.KeyValues);
        foreach (TableSyntaxBase table in document.Tables)
        {
            _path.Clear();
            AddAll(Define(table), table.Items);
        }

        return _root;
    }

    /// <summary>
    /// Whether this class checks for an error instead of Tomlyn, which treats a backslash before white space incorrectly.
    /// </summary>
    public static bool ChecksItself(DiagnosticMessage error) => error.Message.StartsWith("Invalid escape `\\`.", StringComparison.Ordinal);

    public static IEnumerable<BareKeyOrStringValueSyntax> Parts(KeySyntax key) =>
        key.DotKeys.Select(dotted => dotted.Key!).Prepend(key.Key!);

    public static string NameOf(BareKeyOrStringValueSyntax part) =>
        part is StringValueSyntax text ? text.Value! : ((BareKeySyntax)part).Key!.Text!;

    private TomlTable Define(TableSyntaxBase header)
    {
        CountValue(PositionOf(header));
        List<KeyPart> parts = Read(header.Name!);
        TomlTable parent = _root;
        foreach (KeyPart part in parts[..^1])
        {
            _path.Add(part.Name);
            parent = DescendByHeader(parent, part);
        }

        _path.Add(parts[^1].Name);
        return header is TableArraySyntax
            ? AppendTable(parent, parts[^1], PositionOf(header))
            : DefineTable(parent, parts[^1], PositionOf(header));
    }

    private TomlTable DescendByHeader(TomlTable parent, KeyPart part)
    {
        if (!parent.TryGet(part.Name, out TomlEntry? entry))
        {
            return parent.Add(part, new TomlTable(part.Position, TomlTableOrigin.Implicit));
        }

        return entry.Value switch
        {
            TomlTable { Origin: not TomlTableOrigin.Inline } table => table,
            TomlTable => throw Fail(part.Position, $"is an inline table (line {entry.Position.Line}); nothing can be added to it"),
            TomlArray { IsArrayOfTables: true } array => (TomlTable)array.Items[^1],
            TomlValue value => throw Fail(part.Position, $"is {value.TypeName} (line {entry.Position.Line}); expected a table"),
        };
    }

    private TomlTable DefineTable(TomlTable parent, KeyPart part, TomlPosition position)
    {
        if (!parent.TryGet(part.Name, out TomlEntry? entry))
        {
            return parent.Add(part, new TomlTable(position, TomlTableOrigin.Header));
        }

        if (entry.Value is TomlTable { Origin: TomlTableOrigin.Implicit } table)
        {
            table.Origin = TomlTableOrigin.Header;
            return table;
        }

        throw Fail(part.Position, $"already defined on line {entry.Position.Line} as {entry.Value.TypeName}; expected every table once");
    }

    private TomlTable AppendTable(TomlTable parent, KeyPart part, TomlPosition position)
    {
        TomlValue value = parent.TryGet(part.Name, out TomlEntry? entry)
            ? entry.Value
            : parent.Add(part, new TomlArray(position, isArrayOfTables: true));
        if (value is not TomlArray { IsArrayOfTables: true } array)
        {
            string what = value is TomlArray ? "an array written in full" : value.TypeName;
            throw Fail(part.Position, $"already defined on line {entry!.Position.Line} as {what}; [[ ]] cannot add to it");
        }

        TomlTable made = new(position, TomlTableOrigin.Header);
        array.Add(made);
        return made;
    }

    private void AddAll(TomlTable table, IEnumerable<KeyValueSyntax> keyValues)
    {
        int outer = _path.Count;
        foreach (KeyValueSyntax keyValue in keyValues)
        {
            List<KeyPart> parts = Read(keyValue.Key!);
            TomlTable parent = table;
            foreach (KeyPart part in parts[..^1])
            {
                _path.Add(part.Name);
                parent = DescendByDottedKey(parent, part);
            }

            _path.Add(parts[^1].Name);
            if (parent.TryGet(parts[^1].Name, out TomlEntry? entry))
            {
                throw Fail(parts[^1].Position, $"already defined on line {entry.Position.Line}; expected every key once");
            }

            parent.Add(parts[^1], Value(keyValue.Value!));
            _path.RemoveRange(outer, _path.Count - outer);
        }
    }

    private TomlTable DescendByDottedKey(TomlTable parent, KeyPart part)
    {
        if (!parent.TryGet(part.Name, out TomlEntry? entry))
        {
            return parent.Add(part, new TomlTable(part.Position, TomlTableOrigin.Dotted));
        }

        if (entry.Value is TomlTable { Origin: TomlTableOrigin.Dotted or TomlTableOrigin.Implicit } table)
        {
            table.Origin = TomlTableOrigin.Dotted;
            return table;
        }

        string what = entry.Value is TomlTable { Origin: TomlTableOrigin.Inline } ? "an inline table" : entry.Value.TypeName;
        throw Fail(part.Position, $"already defined on line {entry.Position.Line} as {what}; a dotted key cannot add to it");
    }

    private TomlValue Value(ValueSyntax value)
    {
        TomlPosition position = PositionOf(value);
        CountValue(position);
        switch (value)
        {
            case StringValueSyntax text:
                CheckBackslashes(text);
                return new TomlString(position, text.Value!);
            case IntegerValueSyntax { Value: < 0, Token.Text: ['0', ..] written }:
                // Tomlyn parses hexadecimal, octal and binary numbers as unsigned 64-bit integers.
                throw Fail(position, $"{TomlText.Cut(written)} is too large; expected an integer up to {long.MaxValue}");
            case IntegerValueSyntax integer:
                return new TomlInteger(position, integer.Value);
            case FloatValueSyntax number:
                return new TomlFloat(position, number.Value);
            case BooleanValueSyntax boolean:
                return new TomlBoolean(position, boolean.Value);
            case DateTimeValueSyntax time:
                return new TomlDateTime(position, time.Value);
            case ArraySyntax items:
                TomlArray array = new(position, isArrayOfTables: false);
                foreach (ArrayItemSyntax item in items.Items)
                {
                    array.Add(Value(item.Value!));
                }

                return array;
            case InlineTableSyntax inline:
                TomlTable table = new(position, TomlTableOrigin.Inline);
                AddAll(table, inline.Items.Select(item => item.KeyValue!));
                return table;
            default:
                throw new NotSupportedException($"TOML value of kind {value.Kind}");
        }
    }

    private List<KeyPart> Read(KeySyntax key)
    {
        if (key.DotKeys.ChildrenCount > TomlReader.DepthMax)
        {
            throw Fail(PositionOf(key), $"tables nest more than {TomlReader.DepthMax} deep; expected fewer levels");
        }

        List<KeyPart> parts = [];
        foreach (BareKeyOrStringValueSyntax part in Parts(key))
        {
            CheckBackslashes(part as StringValueSyntax);
            parts.Add(new KeyPart(NameOf(part), PositionOf(part)));
        }

        return parts;
    }

    /// <summary>Rejects a backslash before white space, except at the end of a line in a multi-line string.</summary>
    private void CheckBackslashes(StringValueSyntax? text)
    {
        if (text?.Token is not { TokenKind: TokenKind.String or TokenKind.StringMulti, Text: { } written } token)
        {
            return;
        }

        for (int at = written.IndexOf('\\', StringComparison.Ordinal); at >= 0; at = written.IndexOf('\\', at + 2))
        {
            if (char.IsWhiteSpace(written[at + 1])
                && !(token.TokenKind == TokenKind.StringMulti && written.AsSpan(at + 1).TrimStart(" \t") is ['\n' or '\r', ..]))
            {
                throw Fail(
                    PositionOf(text),
                    "a backslash stands before white space; expected \\\\, or a 'literal string', which has no escapes");
            }
        }
    }

    private void CountValue(TomlPosition position)
    {
        if (++_values > valuesMax)
        {
            throw Fail(position, $"is one value too many; expected at most {valuesMax} in a file");
        }
    }

    private TomlPosition PositionOf(SyntaxNodeBase node) => TomlPosition.Of(node).After(_linesBefore);

    private TomlException Fail(TomlPosition position, string detail) => new(position, TomlText.Path(_path), detail);
}

/// <summary>One part of a dotted key, without quotation marks.</summary>
internal readonly record struct KeyPart(string Name, TomlPosition Position);
