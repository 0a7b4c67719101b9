using System.Diagnostics;
using System.Text.RegularExpressions;

namespace GaleLb.Architecture.Tests;

/// <summary>Compares the maintainer scripts of the Debian packages with the sources and with Debian's policy.</summary>
public sealed partial class PackageScriptTests : IDisposable
{
    private const string AnyPart = "1";
    private static readonly string[] Writers = ["src/GaleLb.Storage", "src/GaleLb.Consensus", "src/GaleLb.LoadBalancer"];
    private readonly string _directory = Directory.CreateTempSubdirectory().FullName;

    private string Data => Path.Combine(_directory, "data");

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void FileNames_InTheSources_AreInTheTableOfTheDataDirectory()
    {
        // The programs of floating addresses have their own directory in /run.
        var names = Writers.SelectMany(project => Repository.Files(project, "*.cs"))
            .Where(path => !path.Contains("/Programs/", StringComparison.Ordinal)).SelectMany(NamesIn).Distinct().ToArray();

        names.Should().Contain(["hard-state", "running", "at-", "lost-changes-"], "the search must find each way to name a file");
        names.Where(name => !Documented().Any(file => IsNamed(file.Name, name))).Should().BeEmpty("wal-format.md lists all files");

        static bool IsNamed(string file, string name) =>
            name.EndsWith('-') ? file.StartsWith(name, StringComparison.Ordinal) : file == name;
    }

    [Fact]
    public async Task Purge_DirectoryWithEveryDocumentedFile_RemovesIt()
    {
        Fill(Data);

        await PurgeAsync();

        Directory.GetFileSystemEntries(_directory, "*", SearchOption.AllDirectories).Should().BeEmpty();
    }

    [Fact]
    public async Task Purge_DirectoryWithFilesOfTheOperator_KeepsThese()
    {
        string[] own = ["notes", "download.partial", "at-home/notes", "snapshot.backup"];
        Fill(Data);
        foreach (var name in own)
        {
            Write(Path.Combine(Data, name));
        }

        await PurgeAsync();

        Directory.GetFiles(Data, "*", SearchOption.AllDirectories).Should().BeEquivalentTo(own.Select(name => Path.Combine(Data, name)));
    }

    /// <summary>Only deb-systemd-invoke obeys policy-rc.d.</summary>
    [Fact]
    public void Scripts_ThatCallSystemctl_StartAndStopNothingWithIt()
    {
        var lines = Repository.Files("eng/package", "p*")
            .Where(path => Path.GetFileName(path) is "preinst" or "postinst" or "prerm" or "postrm")
            .SelectMany(path => Repository.Read(path).Split('\n')).Select(line => line.Trim())
            .Where(line => !line.StartsWith('#') && !line.StartsWith("echo ", StringComparison.Ordinal));

        lines.SelectMany(line => SystemctlVerb().Matches(line)).Select(match => match.Groups["verb"].Value)
            .Should().NotBeEmpty().And.BeSubsetOf(["daemon-reload", "is-active", "is-enabled", "list-units"]);
    }

    private static IEnumerable<string> NamesIn(string path)
    {
        var source = Repository.Read(path);
        var hasFiles = path.StartsWith(Writers[0], StringComparison.Ordinal) || source.Contains("Path.Combine(", StringComparison.Ordinal);
        return hasFiles ? FileNameInSource().Matches(source).Select(match => match.Groups["name"].Value) : [];
    }

    /// <summary>Returns an example of each name in the table.</summary>
    private static IEnumerable<(string Name, bool IsDirectory)> Documented() =>
        from line in Repository.Read("docs/internals/wal-format.md").Split("\n## ")[0].Split('\n')
        where line.StartsWith("| `", StringComparison.Ordinal)
        let cells = line.Split('|', StringSplitOptions.TrimEntries)
        from pattern in cells[1].Split(", ")
        select (Placeholder().Replace(pattern.Trim('`'), AnyPart), cells[2].StartsWith("a directory", StringComparison.Ordinal));

    private static void Fill(string directory, bool isNested = false)
    {
        foreach (var (name, isDirectory) in Documented())
        {
            var path = Path.Combine(directory, name);
            if (!name.StartsWith("at-", StringComparison.Ordinal))
            {
                Write(isDirectory ? Path.Combine(path, "file") : path);
            }
            else if (!isNested)
            {
                Fill(path, isNested: true);
            }
        }
    }

    private static void Write(string path)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, "");
    }

    /// <summary>Runs only the function for the operator's own directory. The rest of the script would purge this machine.</summary>
    private async Task PurgeAsync()
    {
        var function = RemoveMember().Match(Repository.Read("eng/package/gale-lb/postrm")).Value;
        using var shell = Process.Start("sh", ["-ec", $"{function}\nremove_member \"$0\"", Data]);
        await shell.WaitForExitAsync();
        shell.ExitCode.Should().Be(0);
    }

    [GeneratedRegex(
        """(Path\.Combine\(\s*[\w.]+, \$?|const string \w*(Name|Prefix|File|Partial) = )"(?<name>[a-z][a-z.-]*)["{]""",
        RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 60_000)]
    private static partial Regex FileNameInSource();

    [GeneratedRegex(@"\*|\{\w+\}", RegexOptions.None, matchTimeoutMilliseconds: 60_000)]
    private static partial Regex Placeholder();

    [GeneratedRegex(@"^remove_member\(\) \{.*?^\}", RegexOptions.Multiline | RegexOptions.Singleline, matchTimeoutMilliseconds: 60_000)]
    private static partial Regex RemoveMember();

    [GeneratedRegex(@"\bsystemctl(?: --[\w=-]+)* (?<verb>[\w-]+)", RegexOptions.None, matchTimeoutMilliseconds: 60_000)]
    private static partial Regex SystemctlVerb();
}
