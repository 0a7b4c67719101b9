using System.Text;

namespace GaleLb.Import.Keepalived;

/// <summary>Splits keepalived.conf and the files that it includes into statements and blocks.</summary>
internal sealed class KeepalivedReader(ImportSource source, ImportedSetup setup)
{
    private const int DepthMax = 16, ExpandedMax = 4 * 1024 * 1024;

    private readonly Dictionary<string, string> _definitions = new(StringComparer.Ordinal);
    private readonly Stack<Statement> _open = new([new Statement(default, [])]);
    private int _expanded;

    /// <summary>Returns a block with all statements outside of braces.</summary>
    public static Statement Read(string file, string[] lines, ImportSource source, ImportedSetup setup)
    {
        KeepalivedReader reader = new(source, setup);
        reader.ReadFile(file, lines);
        while (reader._open.Count > 1)
        {
            setup.Block(reader._open.Pop().At, "this block is not closed; expected }");
        }

        return reader._open.Pop();
    }

    private void ReadFile(string file, string[] lines)
    {
        for (int i = 0; i < lines.Length; i++)
        {
            SourceLine at = new(file, i + 1);
            List<string> words = Split(lines[i]);
            if (words is [['@', ..] condition, ..])
            {
                setup.Block(
                    at, $"{condition}: a line with a condition was left out; remove the condition if the line applies, and import again");
            }
            else if (words is [['$', ..] definition, ..] && definition.IndexOf('=', StringComparison.Ordinal) is > 0 and int equals)
            {
                _definitions[definition[1..equals]] = string.Join(' ', words.Skip(1).Prepend(definition[(equals + 1)..]));
            }
            else if (words is ["include" or "includer" or "includem" or "includew" or "includeb" or "includea", var pattern, ..])
            {
                source.Include(Expand(pattern, at, depth: 0), Path.GetDirectoryName(file) ?? "", at, ReadFile);
            }
            else
            {
                Add([.. words.SelectMany(word => Expand(word, at, depth: 0) is var text && text != word ? Split(text) : [word])], at);
            }
        }
    }

    private void Add(List<string> words, SourceLine at)
    {
        int start = 0;
        for (int i = 0; i <= words.Count; i++)
        {
            string end = i < words.Count ? words[i] : "\n";
            if (end is not ("{" or "}" or "\n"))
            {
                continue;
            }

            List<Statement> siblings = _open.Peek().Children;
            if (i > start)
            {
                siblings.Add(new Statement(at, [.. words[start..i]]));
            }

            start = i + 1;
            if (end == "{")
            {
                // The brace can be on the line after the statement.
                _open.Push(siblings.Count > 0 ? siblings[^1] : new Statement(at, []));
            }
            else if (end == "}" && _open.Count > 1)
            {
                _open.Pop();
            }
        }
    }

    /// <summary>Replaces <c>${NAME}</c>, and <c>$NAME</c> as a whole word, with their definitions.</summary>
    /// <exception cref="ImportException">The definitions have no end, or stand for too much text.</exception>
    private string Expand(string word, SourceLine at, int depth)
    {
        if (depth > DepthMax || (depth > 0 && (_expanded += word.Length + 1) > ExpandedMax))
            throw new ImportException($"{at}: expected definitions at most {DepthMax} deep, and at most 4 MiB of text from them");
        if (word is ['$', .. string whole] && _definitions.TryGetValue(whole, out string? text))
            return Expand(text, at, depth + 1);
        if (!word.Contains("${", StringComparison.Ordinal))
            return word;
        string[] parts = word.Split("${");
        return parts[0] + string.Concat(parts.Skip(1).Select(ExpandLeadingName));

        string ExpandLeadingName(string part) =>
            part.Split('}', 2) is [string name, string rest] && _definitions.TryGetValue(name, out string? value)
                ? Expand(value, at, depth + 1) + rest
                : "${" + part;
    }

    /// <summary>Splits a line at blanks and braces outside of quotation marks, and removes the comment.</summary>
    /// <param name="isCommand">Whether the line is a program with arguments, which only blanks separate.</param>
    public static List<string> Split(string line, bool isCommand = false)
    {
        List<string> words = [];
        StringBuilder word = new();
        char quote = '\0';
        bool isStarted = false;
        for (int i = 0; i <= line.Length; i++)
        {
            char c = i < line.Length ? line[i] : '\n';
            if (quote != '\0' && c != '\n')
            {
                if (c == quote)
                {
                    quote = '\0';
                }
                else
                {
                    word.Append(c == '\\' && i + 1 < line.Length ? line[++i] : c);
                }
            }
            else if (line.AsSpan(i).StartsWith("${", StringComparison.Ordinal) && line.IndexOf('}', i) is > 0 and int end)
            {
                word.Append(line, i, end + 1 - i);
                i = end;
            }
            else if (c is '"' or '\'')
            {
                (quote, isStarted) = (c, true);
            }
            else if (char.IsWhiteSpace(c) || (!isCommand && c is '{' or '}' or '#' or '!'))
            {
                if (word.Length > 0 || isStarted)
                {
                    words.Add(word.ToString());
                    word.Clear();
                    isStarted = false;
                }

                if (c is '#' or '!')
                {
                    break;
                }

                if (c is '{' or '}')
                {
                    words.Add(c.ToString());
                }
            }
            else
            {
                word.Append(c);
            }
        }

        return words;
    }
}
