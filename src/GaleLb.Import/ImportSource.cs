using System.Text;
using GaleLb.Import.Nginx;

namespace GaleLb.Import;

/// <summary>Reads the files of one import, within limits for all of them together.</summary>
internal sealed class ImportSource(Func<Stream> input, ImportedSetup setup)
{
    public const string StandardInput = "-";

    private const int MiB = 1024 * 1024, BytesMax = 4 * MiB, FilesMax = 2_000, DepthMax = 16;

    private readonly byte[] _content = new byte[BytesMax + 1];
    private readonly List<string> _open = [];
    private readonly HashSet<string> _read = new(StringComparer.Ordinal);
    private int _bytes, _dumpedBytes, _files;

    /// <summary>What notes call a file.</summary>
    public static string NameOf(string path) => path == StandardInput ? "stdin" : path;

    public bool HasRead(string path) => _read.Contains(Path.GetFullPath(path));

    /// <summary>Returns the configurations in a directory, and notes what else may be one.</summary>
    /// <param name="named">All arguments of the command.</param>
    /// <exception cref="ImportException">The directory cannot be read, or has no file or too many.</exception>
    public string[] List(string directory, string[] named)
    {
        string[] all;
        try
        {
            all = [.. Directory.GetFiles(directory).Where(file => !IsHidden(file) && file[^1] != '~').Order(StringComparer.Ordinal)];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ImportException($"{directory}: {e.Message}");
        }

        if (all.Length is 0 or > FilesMax)
            throw new ImportException($"{directory}: expected a directory with 1 to {FilesMax} files, not {all.Length}");
        // A main file includes the others itself.
        bool hasMain = all.Any(IsMain);
        string[] known = Array.FindAll(all, file => hasMain ? IsMain(file) || IsOfHaproxy(file) : HasKnownEnding(file));
        string[] files = known.Length > 0 ? known : all;
        HashSet<string> namedPaths = [.. named.Where(Path.Exists).Select(path => Path.GetFullPath(path).TrimEnd('/'))];
        IEnumerable<string> skipped = hasMain ? [] : all.Except(files);
        foreach (string other in skipped.Concat(Directory.GetDirectories(directory, "*.d").Where(HasUnreadFile)).Where(IsNotNamed))
        {
            if (Directory.Exists(other))
                setup.Block(new(other, 0), "this directory was not read; name it too, or name only the files of the configuration");
            else
                setup.Note(new(other, 0), "this was not read; name it too if it is a part of the configuration");
        }

        return Array.FindAll(files, file => HasContent(file, new(directory, 0)));

        bool IsNotNamed(string path) => !namedPaths.Contains(Path.GetFullPath(path));

        bool IsPartOfHaproxy(string file) => IsOfHaproxy(file) && files.Any(IsOfHaproxy);

        bool HasUnreadFile(string part)
        {
            try
            {
                return Directory.EnumerateFiles(part).Where(IsNotNamed).Any(file => !hasMain || IsPartOfHaproxy(file));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                return true;
            }
        }

        static bool IsMain(string file) => Path.GetFileName(file) is "nginx.conf" or "keepalived.conf";

        static bool IsOfHaproxy(string file) => Path.GetExtension(file) == ".cfg" || Path.GetFileName(file) == "haproxy.conf";

        static bool HasKnownEnding(string file) =>
            Path.GetExtension(file) is ".cfg" or ".conf" or ".stream" or ".rules" or ".yaml" or ".yml" or ".json";
    }

    /// <summary>Reads a text file in UTF-8, or in UTF-16 as Windows writes it.</summary>
    /// <exception cref="ImportException">The file cannot be read, or exceeds a limit.</exception>
    public string[] ReadLines(string path)
    {
        int length;
        try
        {
            using Stream stream = path == StandardInput ? input() : File.OpenRead(path);
            _read.Add(Path.GetFullPath(path));
            length = stream.ReadAtLeast(_content, _content.Length, throwOnEndOfStream: false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new ImportException($"{path}: {(e is FileNotFoundException or DirectoryNotFoundException ? "no such file" : e.Message)}");
        }

        if ((_bytes += length) > BytesMax)
        {
            throw new ImportException(
                $"{NameOf(path)}: {(length > BytesMax ? "is" : "makes the files together")} larger than {BytesMax / MiB} MiB; "
                + "expected a configuration");
        }

        return Decode(_content.AsSpan(0, length)).TrimStart('\uFEFF').ReplaceLineEndings("\n").Split('\n');
    }

    /// <summary>Lets <paramref name="read"/> have each file that a pattern stands for, and reports if there is none.</summary>
    /// <param name="directory">Where a relative pattern begins.</param>
    /// <param name="dump">Has the files in place of this machine; null for none.</param>
    /// <exception cref="ImportException">Files include each other, or are too many.</exception>
    public void Include(string pattern, string directory, SourceLine at, Action<string, string[]> read, NginxDump? dump = null)
    {
        if (++_files > FilesMax || _open.Count == DepthMax)
            throw new ImportException($"{at}: include {pattern}: expected at most {FilesMax} includes, at most {DepthMax} deep");
        _open.Add(Path.GetFullPath(at.File));
        foreach (string file in Find(pattern, directory, at, dump))
        {
            if (_open.Contains(Path.GetFullPath(file)))
                throw new ImportException($"{at}: include {pattern}: {file} includes itself this way; expected no circle");
            if (dump is not null)
                read(file, Counted(dump.LinesOf(file), at));
            else if (HasContent(file, at))
                read(file, ReadLines(file));
        }

        _open.RemoveAt(_open.Count - 1);
    }

    /// <summary>Windows PowerShell saves the output of kubectl or ssh in UTF-16.</summary>
    private static string Decode(ReadOnlySpan<byte> content) =>
        content.StartsWith(Encoding.Unicode.Preamble) ? Encoding.Unicode.GetString(content) : FileBytes.Decode(content);

    private static bool IsHidden(string path) => Path.GetFileName(path).StartsWith('.');

    private string[] Counted(string[] lines, SourceLine at) => (_dumpedBytes += lines.Sum(line => line.Length + 1)) <= BytesMax
        ? lines : throw new ImportException($"{at}: makes the included files together larger than {BytesMax / MiB} MiB");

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

    private static bool IsBelow(string path, string directory) => Path.GetRelativePath(Path.Combine(directory, "."), path)[0] != '.';

    private static string[] FindOnDisk(string parent, string pattern) => !Directory.Exists(parent) ? [] :
    [
        .. Directory.GetFiles(parent, pattern).Where(file => IsHidden(pattern) || !IsHidden(file)).Order(StringComparer.Ordinal)
            .Select(file => file.StartsWith("./", StringComparison.Ordinal) ? file[2..] : file),
    ];

    private string[] Find(string pattern, string directory, SourceLine at, NginxDump? dump)
    {
        try
        {
            string path = Path.Combine(directory, pattern);
            string parent = Path.GetDirectoryName(path) is { Length: > 0 } named ? named : ".";
            string[] files = dump?.Find(Path.GetFullPath(path)) ?? FindOnDisk(parent, Path.GetFileName(path));
            if (files.Length > 0)
                return files;
            // A pattern may match nothing. Only a directory that came with the configuration shows that no file is missing.
            bool cameAlong = dump?.HasIncludes ?? (Directory.Exists(parent) && IsBelow(parent, directory));
            if (pattern.AsSpan().ContainsAny('[', '{'))
                setup.Block(at, $"include {pattern}: only * and ? are expanded, so its content is missing; name the files");
            else if (!cameAlong || !pattern.AsSpan().ContainsAny('*', '?'))
                setup.Block(at, $"include {pattern}: there is no such file, so its content is missing; copy it there, or remove the line");
            else if (dump is null)
                setup.Note(at, $"include {pattern}: the directory has no such file");
            return [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            setup.Block(at, $"include {pattern}: {e.Message}");
            return [];
        }
    }
}
