using System.Text;

namespace GaleLb.Cli.Import;

/// <summary>Reads the files of one import, within limits for all of them together.</summary>
internal sealed class ImportSource(ImportedSetup setup)
{
    private const int MiB = 1024 * 1024, BytesMax = 4 * MiB, FilesMax = 2_000, DepthMax = 16;

    private readonly byte[] _content = new byte[BytesMax + 1];
    private readonly List<string> _open = [];
    private int _bytes, _files;

    /// <summary>Reads a text file in UTF-8, or in UTF-16 with a byte order mark.</summary>
    /// <exception cref="UsageException">The file cannot be read, or exceeds a limit.</exception>
    public string[] ReadLines(string path)
    {
        int length;
        try
        {
            using FileStream stream = File.OpenRead(path);
            length = stream.ReadAtLeast(_content, _content.Length, throwOnEndOfStream: false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new UsageException($"{path}: {(e is FileNotFoundException or DirectoryNotFoundException ? "no such file" : e.Message)}");
        }

        if ((_bytes += length) > BytesMax)
        {
            throw new UsageException(
                $"{path}: {(length > BytesMax ? "is" : "makes the files together")} larger than {BytesMax / MiB} MiB; expected a "
                + "configuration");
        }

        using StreamReader reader = new(new MemoryStream(_content, 0, length), Encoding.UTF8, detectEncodingFromByteOrderMarks: true);
        return reader.ReadToEnd().ReplaceLineEndings("\n").Split('\n');
    }

    /// <summary>Lets <paramref name="read"/> have each file that a pattern stands for. Returns false if there is none.</summary>
    /// <param name="directory">Where a relative pattern begins.</param>
    /// <exception cref="UsageException">Files include each other, or are too many.</exception>
    public bool Include(string pattern, string directory, SourceLine at, Action<string, string[]> read)
    {
        if (++_files > FilesMax || _open.Count == DepthMax)
            throw new UsageException($"{at}: include {pattern}: expected at most {FilesMax} includes, at most {DepthMax} deep");
        _open.Add(Path.GetFullPath(at.File));
        string[] files = Find(pattern, directory, at);
        foreach (string file in files)
        {
            if (_open.Contains(Path.GetFullPath(file)))
                throw new UsageException($"{at}: include {pattern}: {file} includes itself this way; expected no circle");
            if (HasContent(file, at))
                read(file, ReadLines(file));
        }

        _open.RemoveAt(_open.Count - 1);
        return files.Length > 0;
    }

    /// <summary>Follows links, and reports a broken one. A pipe or a device has no length, and could keep the reader waiting.</summary>
    private bool HasContent(string file, SourceLine at)
    {
        try
        {
            // Given a name without a directory, .NET would look for the target of a relative link in the root directory.
            string path = Path.GetFullPath(file);
            return new FileInfo(File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName ?? path).Length > 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            setup.Block(at, $"include {file}: its content is missing: {e.Message}");
            return false;
        }
    }

    private string[] Find(string pattern, string directory, SourceLine at)
    {
        try
        {
            string path = Path.Combine(directory, pattern);
            string parent = Path.GetDirectoryName(path) is { Length: > 0 } named ? named : ".";
            return !Directory.Exists(parent) ? [] : [.. Directory.GetFiles(parent, Path.GetFileName(path)).Order(StringComparer.Ordinal)
                .Select(file => file.StartsWith("./", StringComparison.Ordinal) ? file[2..] : file)];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            setup.Block(at, $"include {pattern}: {e.Message}");
            return [];
        }
    }
}
