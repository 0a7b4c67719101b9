using System.Text;

namespace GaleLb.Import.Nginx;

/// <summary>Splits nginx.conf and the files that it includes into statements and blocks.</summary>
/// <param name="directory">That of the first file, where all relative paths begin.</param>
internal sealed class NginxReader(string directory, NginxDump? dump, ImportSource source, ImportedSetup setup)
{
    private readonly Stack<Statement> _open = new([new Statement(default, [])]);
    private readonly List<string> _words = [];
    private readonly Queue<(string Pattern, SourceLine At)> _modules = [];
    private SourceLine _start;

    /// <summary>Returns a block with all statements outside of braces.</summary>
    public static Statement Read(string file, string[] lines, ImportSource source, ImportedSetup setup, NginxDump? dump = null)
    {
        NginxReader reader = new(Path.GetDirectoryName(file) ?? "", dump, source, setup);
        reader.ReadFile(file, lines);
        reader.CloseBlocks();
        reader.ReadModules();
        return reader._open.Pop();
    }

    private void CloseBlocks()
    {
        while (_open.Count > 1)
            setup.Block(_open.Pop().At, "this block is not closed; expected }");
    }

    /// <summary>nginx has at most one stream block. The files that load modules matter only if it is nowhere else.</summary>
    private void ReadModules()
    {
        while (_open.Peek().Find("stream") is null && _modules.TryDequeue(out (string Pattern, SourceLine At) next))
        {
            source.Include(next.Pattern, directory, next.At, ReadFile, dump);
            CloseBlocks();
        }
    }

    private void ReadFile(string file, string[] lines)
    {
        string text = string.Join('\n', lines);
        int number = 1;
        for (int i = 0; i < text.Length; i++)
        {
            int first = i;
            if (text[i] == '#')
            {
                i = (text.IndexOf('\n', i) is >= 0 and int end ? end : text.Length) - 1;
            }
            else if (text[i] is ';' or '{' or '}')
            {
                End(text[i]);
            }
            else if (!char.IsWhiteSpace(text[i]))
            {
                _start = _words.Count == 0 ? new SourceLine(file, number) : _start;
                _words.Add(Word(text, ref i));
            }

            number += text.AsSpan(first, Math.Min(i + 1, text.Length) - first).Count('\n');
        }

        End('\0');
    }

    private void End(char mark)
    {
        Statement statement = new(_start, [.. _words]);
        _words.Clear();
        if (mark is '}' or '\0' && statement.Words.Length > 0)
            setup.Block(statement.At, $"{statement.Keyword}: expected ; at the end, so it was left out");
        else if (statement.Words is ["include", string pattern])
            Include(pattern, statement.At);
        else if (statement.Words.Length > 0)
            _open.Peek().Children.Add(statement);
        if (mark == '{')
            _open.Push(statement);
        else if (mark == '}' && _open.Count > 1)
            _open.Pop();
    }

    private void Include(string pattern, SourceLine at)
    {
        if (_open.Count == 1 && pattern.Contains("modules", StringComparison.Ordinal))
            _modules.Enqueue((pattern, at));
        else if (!_open.Any(block => block.Keyword is "http" or "mail" or "events"))
            source.Include(pattern, directory, at, ReadFile, dump);
    }

    /// <summary>Reads the word that begins at <paramref name="at"/>, and stops at its last character.</summary>
    private static string Word(string text, ref int at)
    {
        StringBuilder word = new();
        char quote = text[at] is '"' or '\'' ? text[at++] : '\0';
        for (; at < text.Length && text[at] != quote; at++)
        {
            if (quote == '\0' && EndsUnquotedWord(text, at))
            {
                at--;
                break;
            }

            word.Append(text[at] == '\\' && at + 1 < text.Length ? text[++at] : text[at]);
        }

        return word.ToString();
    }

    private static bool EndsUnquotedWord(string text, int at) => text[at] switch
    {
        ';' => true,
        // Braces after $ belong to the name of a variable.
        '{' => text[at - 1] != '$',
        _ => char.IsWhiteSpace(text[at]),
    };
}
