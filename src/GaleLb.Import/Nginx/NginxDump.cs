using System.IO.Enumeration;

namespace GaleLb.Import.Nginx;

/// <summary>The output of <c>nginx -T</c>, in which each file follows a line with its name.</summary>
internal sealed class NginxDump
{
    private const string Mark = "# configuration file ";

    private readonly OrderedDictionary<string, List<string>> _files = new(StringComparer.Ordinal);

    public string MainFile => _files.GetAt(0).Key;

    /// <summary>Whether the included files are there. A single file may have been cut out of the output.</summary>
    public bool HasIncludes => _files.Count > 1;

    /// <summary>Returns null for other text.</summary>
    public static NginxDump? Parse(string[] lines)
    {
        NginxDump dump = new();
        List<string>? file = null;
        // Messages of nginx can be mixed in.
        foreach (string line in lines.Select(line => line.TrimEnd()).Where(line => !line.StartsWith("nginx: ", StringComparison.Ordinal)))
        {
            if (NameIn(line) is { } name)
                dump._files[Path.GetFullPath(name)] = file = [];
            else if (file is null && line is [not '#', .., ';' or '{' or '}'])
                return null;
            else
                file?.Add(line);
        }

        bool hasStatements = dump._files.Values.Any(content => content.Exists(line => line.Split('#')[0].Contains(';')));
        return hasStatements ? dump : null;
    }

    public string[] LinesOf(string file) => [.. _files[file]];

    /// <summary>Returns the files that a pattern stands for. No wildcard matches a slash.</summary>
    public string[] Find(string pattern) =>
    [
        .. _files.Keys.Where(file => file.AsSpan().Count('/') == pattern.AsSpan().Count('/')
            && FileSystemName.MatchesSimpleExpression(pattern, file, ignoreCase: false)).Order(StringComparer.Ordinal),
    ];

    private static string? NameIn(string line) =>
        line.StartsWith(Mark, StringComparison.Ordinal) && line[Mark.Length..] is [_, .., ':'] rest && !rest.Contains('\0')
            ? rest[..^1] : null;
}
