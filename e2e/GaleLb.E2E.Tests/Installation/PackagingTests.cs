using System.Formats.Tar;
using System.IO.Compression;

namespace GaleLb.E2E.Tests.Installation;

/// <summary>
/// Tests how packages are made. Uses a separate repository with the files that eng/package/build.sh reads, and executables that do
/// nothing.
/// </summary>
public sealed class PackagingTests : IAsyncLifetime
{
    private const UnixFileMode Everyone = UnixFileMode.UserRead | UnixFileMode.GroupRead | UnixFileMode.OtherRead;
    private const UnixFileMode Entered =
        Everyone | UnixFileMode.UserWrite | UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    private readonly string _root = Repository.Scratch("packaging");

    public async Task InitializeAsync()
    {
        await Command.SucceedAsync(
            "sh", "-c", """
            set -e
            cd "$0"
            cp -r --parents .gitignore Directory.Build.props LICENSE configs eng README.md CONTRIBUTING.md docs "$1"
            cd "$1"
            mkdir bin
            for name in gale-lb gale-node gale-kube galectl; do echo '#!/bin/sh' >bin/$name; done
            chmod 755 bin/*
            git init -q
            git add .
            """, Repository.Root, _root);
        await CommitAsync("2026-01-02T03:04:05Z");
    }

    public Task DisposeAsync()
    {
        Directory.Delete(_root, recursive: true);
        return Task.CompletedTask;
    }

    [Fact]
    public async Task Version_OfACommit_SaysWhichItIsAndIsLaterThanThatOfTheOneBefore()
    {
        var former = await VersionAsync();

        await CommitAsync("2026-01-02T03:04:06Z");

        var commit = (await Command.SucceedAsync("git", "-C", _root, "log", "-1", "--format=%h")).Trim();
        (await VersionAsync()).Should().Be($"{Repository.Version}+git20260102030406.{commit}");
        await IsLaterAsync(await VersionAsync(), former);
    }

    [Fact]
    public async Task Version_OfThisRelease_IsLaterThanAnyBuildOfTheFirst() =>
        await IsLaterAsync(await VersionAsync(), "0.1.0+git20991231235959.fffffff.dirty");

    [Fact]
    public void Version_OfTheChart_IsThatOfThePrograms() =>
        File.ReadLines(Path.Combine(_root, "configs/kubernetes/chart/Chart.yaml")).Should().Contain($"version: {Repository.Version}")
            .And.Contain($"appVersion: \"{Repository.Version}\"");

    [Fact]
    public async Task Version_OfChangedSources_IsLaterThanThatOfTheirCommit()
    {
        var former = await VersionAsync();

        await File.AppendAllTextAsync(Path.Combine(_root, "configs/node.toml"), "# Changed.\n");

        (await VersionAsync()).Should().EndWith(".dirty");
        await IsLaterAsync(await VersionAsync(), former);
    }

    [Theory]
    [InlineData("027")]
    [InlineData("002")]
    public async Task Rights_OfWhatIsPackaged_AreTheSameUnderAnyUmask(string umask)
    {
        await BuildAsync(umask);

        foreach (var entry in await TarballAsync())
        {
            entry.Mode.Should().Be(
                entry.EntryType == TarEntryType.Directory || entry.Name.Contains("/bin/", StringComparison.Ordinal)
                    || entry.Name.EndsWith(".sh", StringComparison.Ordinal)
                    ? Entered
                    : Everyone | UnixFileMode.UserWrite, entry.Name);
        }
    }

    [Fact]
    public async Task Tarball_UnpackedOverAnInstallation_LeavesItsConfigurationsAlone()
    {
        await BuildAsync("022");

        (await TarballAsync()).Select(entry => entry.Name[entry.Name.IndexOf('/', StringComparison.Ordinal)..])
            .Where(name => name.StartsWith("/etc/", StringComparison.Ordinal) && !name.EndsWith('/'))
            .Should().BeEquivalentTo(
                "/etc/gale-lb/lb.toml.sample", "/etc/gale-node/node.toml.sample", "/etc/gale-kube/example.toml.sample");
    }

    [Fact]
    public async Task Packages_OfNamedProgramsForArm64_NeedNoOthersAndFitUbuntu2204()
    {
        var fields = await Command.SucceedAsync("env", "-C", _root, "sh", "-ec", """
            rm bin/gale-node
            eng/package/build.sh -a arm64 bin .build gale-lb galectl
            dpkg-deb -f .build/gale-lb_*_arm64.deb
            """);

        Directory.GetFiles(Path.Combine(_root, ".build")).Should().HaveCount(2);
        fields.Should().ContainAll("Architecture: arm64", "libc6 (>= 2.34)", "systemd (>= 249)").And.NotContain("libbpf");
    }

    [Fact]
    public async Task Replica_BreaksTheGalectlOfOlderReleases_ButNoBuildOfItsOwn()
    {
        var breaks = await Command.SucceedAsync("env", "-C", _root, "sh", "-ec", """
            eng/package/build.sh -z 0 bin .build gale-lb >&2
            dpkg-deb -f .build/gale-lb_*.deb Breaks
            """);

        breaks.Should().Be($"galectl (<< {Repository.Version})\n");
    }

    [Theory]
    [InlineData("", 0, "repository: registry.example/some/one")]
    [InlineData("", 0, "docker://registry.example/some/one:")]
    [InlineData("GALE_REGISTRY=", 0, "--repo Some/One")]
    [InlineData("", 0, " ./galelb-")]
    [InlineData("GALE_REGISTRY=other.example", 1, "names another image")]
    [InlineData("tag=v99.0.0", 1, "are not those of v99.0.0")]
    [InlineData("echo >>out/gale-lb-$0-oci.tar", 1, "FAILED")]
    public async Task Publish_AfterThisChange_UploadsOnlyTheIntactFilesOfItsTag(string change, int status, string says)
    {
        var result = await PublishAsync(change);

        result.ExitCode.Should().Be(status, "{0}", result);
        result.ToString().Should().Contain(says);
        result.Output.Contains("called", StringComparison.Ordinal).Should().Be(status == 0);
    }

    [Theory]
    [InlineData("GALE_REGISTRY=", 0, "the chart is left out")]
    [InlineData("echo '[ $3 != --no-creds ]' >>bin/skopeo", 1, "cannot be pulled without a login")]
    public async Task Publish_WithoutAPublicImage_UploadsNoChart(string change, int status, string says)
    {
        var result = await PublishAsync(change);

        result.ExitCode.Should().Be(status, "{0}", result);
        result.Errors.Should().Contain(says);
        result.Output.Should().NotContain(".tgz");
        await Command.SucceedAsync("env", "-C", $"{_root}/out", "sha256sum", "--check", "SHA256SUMS");
    }

    private Task<CommandResult> PublishAsync(string change) =>
        Command.RunAsync("env", "-C", _root, "sh", "-ec", $"""
            export PATH="$PWD/bin:$PATH" GITHUB_REPOSITORY=Some/One GITHUB_ACTOR=one GH_TOKEN=none GALE_REGISTRY=registry.example
            for tool in gh skopeo; do printf '#!/bin/sh\necho "called $*"\n' >bin/$tool; chmod +x bin/$tool; done
            tag=v$0
            mkdir out
            eng/package/chart.sh out
            tar -xOf out/galelb-$0.tgz galelb/values.yaml | grep repository:
            (cd out && touch gale-lb-$0-oci.tar && sha256sum gale* >SHA256SUMS)
            {change}
            eng/package/publish.sh out $tag
            """, Repository.Version);

    private Task<string> CommitAsync(string time) => Command.SucceedAsync(
        "env", $"GIT_COMMITTER_DATE={time}", "git", "-C", _root, "-c", "user.name=Somebody", "-c", "user.email=somebody@example.org",
        "commit", "-q", "--allow-empty", "-m", "A change", "-a");

    private Task<string> BuildAsync(string umask) => Command.SucceedAsync(
        "sh", "-c", "umask $0; exec \"$@\"", umask, $"{_root}/eng/package/build.sh", "-z", "1", $"{_root}/bin", $"{_root}/.build");

    private async Task<string> VersionAsync()
    {
        await BuildAsync("022");
        var newest = new DirectoryInfo(Path.Combine(_root, ".build")).GetFiles("galectl_*.deb").MaxBy(file => file.LastWriteTimeUtc)!;
        return (await Command.SucceedAsync("dpkg-deb", "-f", newest.FullName, "Version")).Trim();
    }

    private static Task<string> IsLaterAsync(string version, string former) =>
        Command.SucceedAsync("dpkg", "--compare-versions", version, "gt", former);

    private async Task<List<TarEntry>> TarballAsync()
    {
        await using GZipStream unpacked = new(
            File.OpenRead(Directory.GetFiles(Path.Combine(_root, ".build"), "*.tar.gz").Single()), CompressionMode.Decompress);
        await using TarReader reader = new(unpacked);
        List<TarEntry> entries = [];
        while (await reader.GetNextEntryAsync(copyData: true) is { } entry)
        {
            entries.Add(entry);
        }

        return entries;
    }
}
