namespace GaleLb.Harness;

/// <summary>The paths of the tested executables and of scripts.</summary>
public static class Repository
{
    public static string Root { get; } = FindRoot();

    /// <summary>The number of this release, which all projects get from Directory.Build.props.</summary>
    public static string Version { get; } = typeof(Repository).Assembly.GetName().Version!.ToString(3);

    /// <summary>Returns the path of an executable in bin, or in the directory that GALE_E2E_BIN names.</summary>
    public static string Binary(string name)
    {
        var path = Path.Combine(Root, Environment.GetEnvironmentVariable("GALE_E2E_BIN") is { Length: > 0 } other ? other : "bin", name);
        return File.Exists(path) ? path : throw new FileNotFoundException($"{path} is missing: ./build.sh build makes it.", path);
    }

    /// <summary>Returns the path of the same executable in the release that <c>./build.sh upgrade</c> has built.</summary>
    public static string ReleasedBinary(string name) =>
        Path.Combine(
            Environment.GetEnvironmentVariable("GALE_RELEASE_BIN") ?? throw new InvalidOperationException("GALE_RELEASE_BIN is not set."),
            name);

    /// <summary>Returns the number and the commit of that release, as its galectl prints them.</summary>
    public static async Task<(string Version, string Commit)> ReleaseAsync()
    {
        var printed = await Command.SucceedAsync(ReleasedBinary("galectl"), "--version");
        return printed.Trim().Split(' ', '+') is [_, var version, var commit]
            ? (version, commit)
            : throw new InvalidOperationException($"The released galectl printed \"{printed}\"; expected galectl VERSION+COMMIT.");
    }

    /// <summary>Returns a file from the sources of that release.</summary>
    public static async Task<string> ReadReleasedAsync(string path) =>
        await Command.SucceedAsync("git", "-c", $"safe.directory={Root}", "-C", Root, "show", $"{(await ReleaseAsync()).Commit}:{path}");

    public static string Script(string name) => Path.Combine(Root, "e2e", name);

    /// <summary>Creates an empty directory with this name for the files of a test run.</summary>
    public static string Scratch(string name)
    {
        var path = Path.Combine(Root, ".build", "e2e", name);
        if (Directory.Exists(path))
        {
            Directory.Delete(path, recursive: true);
        }

        Directory.CreateDirectory(path);
        return path;
    }

    private static string FindRoot()
    {
        for (var at = new DirectoryInfo(AppContext.BaseDirectory); at is not null; at = at.Parent)
        {
            if (File.Exists(Path.Combine(at.FullName, "GaleLb.sln")))
            {
                return at.FullName;
            }
        }

        throw new InvalidOperationException($"No GaleLb.sln above {AppContext.BaseDirectory}.");
    }
}
