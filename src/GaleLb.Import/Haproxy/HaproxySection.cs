using System.Globalization;
using System.Text;

namespace GaleLb.Import.Haproxy;

/// <summary>A line of haproxy.cfg with at least one word.</summary>
internal sealed record HaproxyLine(SourceLine At, string[] Words)
{
    /// <summary>Whether HAProxy replaces a part of the line with a variable of its environment.</summary>
    public bool HasVariable { get; init; }
}

/// <summary>A section of haproxy.cfg, such as <c>backend web</c>, with its lines.</summary>
/// <param name="defaults">The section from which it inherits; null for none.</param>
internal sealed class HaproxySection(SourceLine at, string[] header, HaproxySection? defaults)
{
    private const int InheritedMax = 1_000;

    public static readonly string[] Keywords =
    [
        "global", "defaults", "frontend", "backend", "listen", "userlist", "peers", "resolvers", "mailers", "cache", "program", "ring",
        "http-errors", "fcgi-app", "log-forward", "crt-store", "traces",
    ];

    public SourceLine At { get; } = at;

    public string[] Header { get; } = header;

    public List<HaproxyLine> Lines { get; } = [];

    /// <summary>The lines of its <c>defaults</c>.</summary>
    public IReadOnlyList<HaproxyLine> Inherited { get; } = defaults?.Heritage ?? [];

    /// <summary>The inherited lines, and then its own.</summary>
    public IEnumerable<HaproxyLine> All => Inherited.Concat(Lines);

    public string Kind => Header[0];

    public string Name => Header.Length > 1 ? Header[1] : "";

    private IReadOnlyList<HaproxyLine> Heritage => field ??= Inherited.Count + Lines.Count <= InheritedMax ? [.. All]
        : throw new ImportException($"{At}: expected at most {InheritedMax} lines in defaults");

    /// <summary>Returns the last line that begins with these words and has more; null if there is none.</summary>
    public HaproxyLine? Last(params string[] start) =>
        All.LastOrDefault(line => line.Words.Length > start.Length && line.Words.AsSpan().StartsWith(start));

    /// <summary>Whether an option is on, and not turned off again.</summary>
    public bool HasOption(string name) =>
        All.LastOrDefault(line => line.Words is [.., "option", var last] && last == name) is { Words: ["option", _] };

    /// <summary>Adds the sections of a file to those of earlier files.</summary>
    public static void Read(string file, string[] lines, List<HaproxySection> sections, ImportedSetup setup)
    {
        HaproxySection? defaults = sections.FindLast(section => section.Kind == "defaults");
        Dictionary<string, HaproxySection> named = new(StringComparer.Ordinal);
        sections.FindAll(section => section.Kind == "defaults").ForEach(section => named[section.Name] = section);
        for (int i = 0; i < lines.Length; i++)
        {
            SourceLine at = new(file, i + 1);
            if (Split(lines[i], out bool hasVariable) is not [string first, ..] words)
                continue;
            if (first is ".if" or ".elif" or ".else")
            {
                setup.Block(at, $"{first}: conditions are not evaluated, so all lines were read; remove those that do not apply");
            }
            else if (Keywords.Contains(first, StringComparer.Ordinal))
            {
                HaproxySection? parent = words switch
                {
                    [.., "from", string from] => named.GetValueOrDefault(from),
                    ["defaults", ..] => null,
                    _ => defaults,
                };
                sections.Add(new HaproxySection(at, words, parent));
                if (first == "defaults")
                    named[sections[^1].Name] = defaults = sections[^1];
            }
            else if (first[0] != '.' && sections.Count > 0)
            {
                sections[^1].Lines.Add(new(at, words) { HasVariable = hasVariable });
            }
            else if (first[0] != '.')
            {
                setup.Block(at, $"{first}: expected a section first, such as listen; it was left out");
            }
        }
    }

    /// <summary>Splits a line as HAProxy does: with quotation marks, backslashes and comments.</summary>
    private static string[] Split(string line, out bool hasVariable)
    {
        hasVariable = false;
        List<string> words = [];
        StringBuilder word = new();
        char quote = '\0';
        for (int i = 0; i <= line.Length; i++)
        {
            char c = i < line.Length ? line[i] : '\n';
            if (c == '\\' && quote != '\'' && i + 1 < line.Length)
            {
                word.Append(Unescape(line, ref i));
            }
            else if (quote != '\0' && c != '\n')
            {
                bool startsVariable = c == '$' && i + 1 < line.Length
                    && line[i + 1] is '{' or '_' or (>= 'A' and <= 'Z') or (>= 'a' and <= 'z');
                hasVariable |= quote == '"' && startsVariable;
                if (c == quote)
                {
                    quote = '\0';
                }
                else
                {
                    word.Append(c);
                }
            }
            else if (c is '"' or '\'')
            {
                quote = c;
            }
            else if (char.IsWhiteSpace(c) || c == '#')
            {
                if (word.Length > 0)
                {
                    words.Add(FileBytes.Combine(word.ToString()));
                    word.Clear();
                }

                if (c == '#')
                {
                    break;
                }
            }
            else
            {
                word.Append(c);
            }
        }

        return [.. words];
    }

    /// <summary>Reads the escape that begins at <paramref name="at"/>. An unknown one keeps its backslash.</summary>
    private static char Unescape(string line, ref int at)
    {
        if (line[at + 1] == 'x' && at + 3 < line.Length
            && byte.TryParse(line.AsSpan(at + 2, 2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out byte value))
        {
            at += 3;
            return FileBytes.Of(value);
        }

        int known = "rnt #\\'\"$".IndexOf(line[at + 1], StringComparison.Ordinal);
        at += known < 0 ? 0 : 1;
        return known < 0 ? '\\' : "\r\n\t #\\'\"$"[known];
    }
}
